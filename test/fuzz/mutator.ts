import { randomFrom, type Random } from '../support/harness/random.ts';

/** One fuzz case. It throws when the parser misbehaves, and returns whether the parser accepted the input. */
export type FuzzCase = (mutator: Mutator) => boolean | Promise<boolean>;

/** Probability of damage at each length, count, flag and byte string. At 0 the input stays valid. */
const DAMAGE_RATES = [0, 0, 0.005, 0.02, 0.1];
const SPECIAL_BYTES = [0, 9, 10, 13, 32, 58, 0x7f, 0x80, 0xce, 0xff];

/** Seeded choices for generators, which build a valid message and pass each of its parts through a `damage` method. */
export class Mutator {
  /** False as long as everything generated is valid. */
  isDamaged = false;
  readonly #random: Random;
  readonly #rate: number;

  constructor(seed: number) {
    this.#random = randomFrom(seed);
    this.#rate = this.pick(DAMAGE_RATES);
  }

  below(bound: number): number {
    return this.#random.below(bound);
  }

  chance(probability: number): boolean {
    return this.#random.chance(probability);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)] as T;
  }

  /** From 0 to `max` items. */
  some<T>(max: number, make: (index: number) => T): T[] {
    return Array.from({ length: this.below(max + 1) }, (_, index) => make(index));
  }

  bytes(max: number): Buffer {
    const bytes = Buffer.alloc(this.below(max + 1));
    for (let at = 0; at < bytes.length; at++) bytes[at] = this.below(256);
    return bytes;
  }

  /** Lower-case letters; at least one. */
  word(max: number): string {
    return String.fromCharCode(97 + this.below(26), ...this.some(max - 1, () => 97 + this.below(26)));
  }

  /** Whether to damage the next part. */
  damages(): boolean {
    const damages = this.chance(this.#rate);
    this.isDamaged ||= damages;
    return damages;
  }

  /** An unsigned number: unchanged, off by one, with a flipped bit, or at a boundary. */
  damageNumber(value: number, bits: number): number {
    if (!this.damages()) return value;
    const range = 2 ** bits;
    const flipped = (value ^ (1 << this.below(bits))) >>> 0;
    return (this.pick([0, value - 1, value + 1, flipped, range / 2 - 1, range / 2, -1]) + range) % range;
  }

  /** The same in big-endian bytes. */
  damageUint(value: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    bytes.writeUIntBE(this.damageNumber(value, length * 8), 0, length);
    return bytes;
  }

  /** Bytes: unchanged, truncated, or with a byte inserted, replaced or removed. */
  damageBytes(bytes: Buffer): Buffer {
    if (!this.damages()) return bytes;
    const at = this.below(bytes.length + 1);
    const inserted = this.some(1, () => (this.chance(0.5) ? this.pick(SPECIAL_BYTES) : this.below(256)));
    const rest = bytes.subarray(at + this.pick([0, 1, 1, bytes.length]));
    return Buffer.concat([bytes.subarray(0, at), Buffer.from(inserted), rest]);
  }

  /** Joins parts, of which one may be dropped, repeated or moved. */
  damageOrder(parts: readonly Buffer[]): Buffer {
    const result = [...parts];
    if (parts.length > 0 && this.damages()) {
      const [part = this.pick(parts)] = result.splice(this.below(parts.length), this.below(2));
      if (this.chance(0.7)) result.splice(this.below(parts.length), 0, part);
    }
    return Buffer.concat(result);
  }

  /** Cuts bytes into copies of random sizes, none of them empty. */
  split(bytes: Buffer): Buffer[] {
    const sizeMax = Math.max(this.pick([1, 3, 16, 200, bytes.length]), bytes.length >> 7);
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + this.below(sizeMax);
      pieces.push(Buffer.from(bytes.subarray(at, end)));
      at = end;
    }
    return pieces;
  }
}

/** What `parse` returns, or the error it throws. Any error that is not of the parser's own type fails the case. */
export function attempt<T, E extends Error>(ownError: new (...args: never[]) => E, parse: () => T): T | E {
  try {
    return parse();
  } catch (caught) {
    if (caught instanceof ownError) return caught;
    throw caught;
  }
}
