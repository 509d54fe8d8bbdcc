import { hash } from 'node:crypto';
import { MD5_CHARS, md5OfAll } from '../../../base/hash/md5.js';

/** MD5 of bytes or of UTF-8 text, 32 hexadecimal digits. */
export function md5Hex(data: string | Uint8Array): string {
  return hash('md5', data, 'hex');
}

/** The same of many bodies, each at its place; quicker than one after the other. */
export function md5HexOfAll(bodies: readonly Uint8Array[]): readonly string[] {
  const digits = md5OfAll(bodies).toString('latin1');
  return bodies.map((_, i) => digits.slice(i * MD5_CHARS, (i + 1) * MD5_CHARS));
}

/** The bodies of requests that go in lockstep, hashed together: several cost about as much as one. */
export class Md5Round {
  #open: { readonly bodies: Uint8Array[]; sums: readonly string[] | undefined } = {
    bodies: [],
    sums: undefined,
  };

  /** Gives what tells their checksums. The first call of any of those ends the round; until then it keeps the bodies. */
  add(bodies: readonly Uint8Array[]): () => readonly string[] {
    const round = this.#open;
    const from = round.bodies.length;
    for (const body of bodies) round.bodies.push(body);
    return () => {
      if (round.sums === undefined) {
        this.#open = { bodies: [], sums: undefined };
        round.sums = md5HexOfAll(round.bodies.splice(0));
      }
      return round.sums.slice(from, from + bodies.length);
    };
  }
}
