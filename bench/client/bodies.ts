// Varied bodies for servers that compress. One repeated text would make compression look too good.
import { createHash } from 'node:crypto';
import { BODY_BYTES, SEQUENCE_DIGITS } from './body.ts';

/** More than any batch holds. */
const COUNT = 2048;
const WORDS = 2000;
const LETTERS = 'eeettaaooiinnsshrdlcumwfgypbvk';

/** `json`: events with ids, times, amounts and words, which Brotli's quickest level packs to a third. `random`: Base64, to three quarters. */
export type BodyKind = 'json' | 'random';

/** The same in every run; each has `BODY_BYTES` plain characters, and room for its number in front. */
function variedBodies(kind: BodyKind): readonly string[] {
  const dice = new Dice();
  const words = Array.from({ length: WORDS }, () =>
    Array.from({ length: 3 + dice.below(7) }, () => LETTERS[dice.below(LETTERS.length)]).join(''),
  );
  return Array.from({ length: COUNT }, () => {
    const text = kind === 'json' ? event(dice, words) : dice.bytes(BODY_BYTES).toString('base64');
    return ('0'.repeat(SEQUENCE_DIGITS) + text).slice(0, BODY_BYTES);
  });
}

function event(dice: Dice, words: readonly string[]): string {
  const id = (): string => dice.bytes(16).toString('hex');
  // Few words are frequent, as in a language.
  const phrase = (length: number): string =>
    Array.from({ length }, () => words[dice.below(1 + dice.below(WORDS))]).join(' ');
  return JSON.stringify({
    id: id(),
    type: `order.${['created', 'paid', 'shipped'][dice.below(3)] ?? ''}`,
    time: new Date(1.7e12 + dice.below(1e9)).toISOString(),
    customer: { id: id(), name: phrase(2), email: `${phrase(1)}@example.com` },
    items: Array.from({ length: 10 }, () => ({
      sku: `SKU-${String(dice.below(1e6))}`,
      title: phrase(3),
      quantity: 1 + dice.below(5),
      price: { amount: dice.below(20_000) / 100, currency: 'EUR' },
    })),
  });
}

class Dice {
  #draws = 0;
  #state = 1;

  below(bound: number): number {
    // The Park-Miller random number generator.
    this.#state = (this.#state * 48_271) % 0x7fff_ffff;
    return this.#state % bound;
  }

  bytes(count: number): Buffer {
    return createHash('shake256', { outputLength: count })
      .update(String(this.#draws++))
      .digest();
  }
}

/** Applies `make` to each body, and returns a lookup by message number. */
export function inTurn<T>(kind: BodyKind, make: (body: string) => T): (sequence: number) => T {
  const made = variedBodies(kind).map((body) => make(body));
  return (sequence) => made[sequence % COUNT] as T;
}
