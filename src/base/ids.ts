import { randomBytes, randomFillSync } from 'node:crypto';

/** Source of identifiers and random bytes, injected so that tests can repeat a run. */
export interface IdSource {
  /** A version 4 UUID in lower case. */
  uuid(): string;
  /** `count` unpredictable bytes. */
  bytes(count: number): Uint8Array;
}

const UUID_BYTES = 16;
/** UUIDs whose random bytes are drawn at once. */
const UUIDS_DRAWN = 256;
/** Those that become one string: few, for an id that is kept keeps all of it. */
const UUIDS_WRITTEN = 8;
const UUID_CHARS = 36;
/** Where the digits of each byte stand. */
const PLACES = Uint8Array.of(0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34);
/** By byte: its two digits, big-endian. */
const DIGITS = Uint16Array.from({ length: 256 }, (_, byte) =>
  Buffer.from(byte.toString(16).padStart(2, '0')).readUInt16BE(),
);

export class SystemIds implements IdSource {
  readonly #drawn = Buffer.alloc(UUIDS_DRAWN * UUID_BYTES);
  #at = this.#drawn.length;
  readonly #written = Buffer.alloc(UUIDS_WRITTEN * UUID_CHARS, '-');
  readonly #view = new DataView(this.#written.buffer);
  #text = '';
  #textAt = 0;

  /** A fraction of the cost of node:crypto's, and in one piece: that one is a chain of twenty strings, which whoever writes it joins. */
  uuid(): string {
    if (this.#textAt === this.#text.length) this.#write();
    return this.#text.slice(this.#textAt, (this.#textAt += UUID_CHARS));
  }

  #write(): void {
    const drawn = this.#drawn;
    if (this.#at === drawn.length) {
      randomFillSync(drawn);
      this.#at = 0;
    }
    const text = this.#written;
    const view = this.#view;
    for (let start = 0; start < text.length; start += UUID_CHARS, this.#at += UUID_BYTES) {
      const at = this.#at;
      drawn[at + 6] = ((drawn[at + 6] as number) & 0x0f) | 0x40;
      drawn[at + 8] = ((drawn[at + 8] as number) & 0x3f) | 0x80;
      for (let i = 0; i < UUID_BYTES; i++)
        view.setUint16(start + (PLACES[i] as number), DIGITS[drawn[at + i] as number] as number);
    }
    this.#text = text.toString('latin1');
    this.#textAt = 0;
  }

  bytes(count: number): Uint8Array {
    return randomBytes(count);
  }
}

/** Repeatable ids: the same seed gives the same sequence. Not for secrets. */
export class SeededIds implements IdSource {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0 || 1;
  }

  /** A whole number in [0, bound). */
  below(bound: number): number {
    // xorshift32: small, repeatable, good enough to shuffle a test.
    let x = this.#state;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#state = x >>> 0;
    return this.#state % bound;
  }

  bytes(count: number): Uint8Array {
    const out = new Uint8Array(count);
    for (let i = 0; i < count; i++) out[i] = this.below(256);
    return out;
  }

  uuid(): string {
    const hex = Buffer.from(this.bytes(16)).toString('hex');
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
  }
}
