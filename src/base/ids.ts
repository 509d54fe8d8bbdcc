import { randomBytes, randomFillSync } from 'node:crypto';

/** Source of identifiers and random bytes, injected so that tests can repeat a run. */
export interface IdSource {
  /** A version 4 UUID in lower case. */
  uuid(): string;
  /** `count` unpredictable bytes. */
  bytes(count: number): Uint8Array;
}

const UUID_BYTES = 16;
/** The number of UUIDs whose random bytes are generated in one call. */
const UUIDS_PER_FILL = 256;
/**
 * The number of UUIDs that are formatted into one string. It is small, because each id is a slice that keeps that
 * string alive.
 */
const UUIDS_PER_STRING = 8;
const UUID_CHARS = 36;
/** The offset of each byte's two hex digits in a UUID. */
const DIGIT_OFFSETS = Uint8Array.of(0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34);
/** The two hex digits of each byte value, as a big-endian 16-bit number. */
const DIGITS = Uint16Array.from({ length: 256 }, (_, byte) =>
  Buffer.from(byte.toString(16).padStart(2, '0')).readUInt16BE(),
);

export class SystemIds implements IdSource {
  readonly #random = Buffer.alloc(UUIDS_PER_FILL * UUID_BYTES);
  #at = this.#random.length;
  readonly #written = Buffer.alloc(UUIDS_PER_STRING * UUID_CHARS, '-');
  readonly #view = new DataView(this.#written.buffer);
  #text = '';
  #textAt = 0;

  /**
   * Cheaper than `randomUUID`, whose result is a chain of 20 concatenated strings that V8 must flatten when it is
   * written.
   */
  uuid(): string {
    if (this.#textAt === this.#text.length) this.#write();
    return this.#text.slice(this.#textAt, (this.#textAt += UUID_CHARS));
  }

  #write(): void {
    const random = this.#random;
    if (this.#at === random.length) {
      randomFillSync(random);
      this.#at = 0;
    }
    const text = this.#written;
    const view = this.#view;
    for (let start = 0; start < text.length; start += UUID_CHARS, this.#at += UUID_BYTES) {
      const at = this.#at;
      random[at + 6] = ((random[at + 6] as number) & 0x0f) | 0x40;
      random[at + 8] = ((random[at + 8] as number) & 0x3f) | 0x80;
      for (let i = 0; i < UUID_BYTES; i++)
        view.setUint16(start + (DIGIT_OFFSETS[i] as number), DIGITS[random[at + i] as number] as number);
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
