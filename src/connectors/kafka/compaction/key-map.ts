import { createHash } from 'node:crypto';
import { asBuffer } from '../wire/bytes.ts';

/** The memory for the keys of one pass, which is about 300,000 short keys. One partition is compacted at a time. */
export const KEY_MAP_BYTES_MAX = 32 * 2 ** 20;
/** What a string and its entry take besides the characters. */
const ENTRY_BYTES = 96;
/** A longer key is represented by its SHA-256 digest, for which no collision can be found. */
const EXACT_KEY_BYTES_MAX = 1_024;

/** The prefix of a digest is not Latin-1, so no exact key has it. */
function encodeKey(key: Uint8Array): string {
  return key.length <= EXACT_KEY_BYTES_MAX
    ? asBuffer(key).toString('latin1')
    : `\u0100${createHash('sha256').update(key).digest('base64')}`;
}

/** The offset of each key's latest record. */
export class KeyMap {
  readonly #offsets = new Map<string, number>();
  #bytesLeft: number;

  constructor(bytesMax: number) {
    this.#bytesLeft = bytesMax;
  }

  /** Returns false if there is no room for a new key. The first one always fits. */
  put(key: Uint8Array, offset: number): boolean {
    const text = encodeKey(key);
    if (!this.#offsets.has(text)) {
      const bytes = text.length + ENTRY_BYTES;
      if (bytes > this.#bytesLeft && this.#offsets.size > 0) return false;
      this.#bytesLeft -= bytes;
    }
    this.#offsets.set(text, offset);
    return true;
  }

  hasLater(key: Uint8Array, offset: number): boolean {
    return (this.#offsets.get(encodeKey(key)) ?? -1) > offset;
  }
}
