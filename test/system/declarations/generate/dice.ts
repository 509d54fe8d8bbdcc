import type { Random } from '../../../support/harness/random.ts';

/**
 * The decisions that make a file. Each has a place, such as the third one about the queue `a`, so a second file can repeat most
 * decisions of the first. Two unrelated files would differ in a fixed field of nearly every resource, and none would be changed in place.
 */
export class Dice {
  readonly #roll: (place: string) => number;
  readonly #place: string;
  #count = 0;

  constructor(roll: (place: string) => number, place = '') {
    this.#roll = roll;
    this.#place = place;
  }

  /** The dice of two files, of which the second makes a random share of the decisions again. */
  static pair(random: Random): readonly [Dice, Dice] {
    const drift = [0.1, 0.3, 0.6, 1][random.below(4)]!;
    const first = new Map<string, number>();
    const before = (place: string): number => first.getOrInsertComputed(place, () => random.next());
    return [new Dice(before), new Dice((place) => (random.chance(drift) ? random.next() : before(place)))];
  }

  at(name: string): Dice {
    return new Dice(this.#roll, `${this.#place}/${name}`);
  }

  chance(probability = 0.5): boolean {
    return this.#next() < probability;
  }

  /** Undefined if there is no choice. */
  pick<T>(...choices: readonly T[]): T {
    return choices[Math.floor(this.#next() * choices.length)]!;
  }

  /** A value for a field that may be left out. */
  maybe<T>(...choices: readonly T[]): T | undefined {
    const [isSet, choice] = [this.chance(0.4), this.pick(...choices)];
    return isSet ? choice : undefined;
  }

  /** An entry for most of the names. */
  some<T extends object>(
    list: string,
    names: readonly string[],
    make: (dice: Dice, name: string) => T,
  ): (T & { name: string })[] {
    return names.flatMap((name) => {
      const dice = this.at(`${list} ${name}`);
      return dice.chance(0.7) ? [{ name, ...make(dice, name) }] : [];
    });
  }

  /** The same for entries that have no name. */
  each<T>(list: string, keys: readonly string[], make: (dice: Dice, key: string) => T): T[] {
    return this.some(list, keys, (dice, key) => ({ entry: make(dice, key) })).map(({ entry }) => entry);
  }

  flag(): boolean | undefined {
    return this.maybe(true, false);
  }

  text(): string | undefined {
    return this.maybe('one', 'two');
  }

  tags(): Record<string, string> | undefined {
    return this.maybe<Record<string, string>>({ team: 'a' }, { team: 'b', cost: 'low' }, { cost: 'high' });
  }

  #next(): number {
    return this.#roll(`${this.#place}#${this.#count++}`);
  }
}

export const namesOf = (entries: readonly { readonly name: string }[]): string[] =>
  entries.map(({ name }) => name);

/** References lead only to later names, so that they make no circle. */
export const after = (name: string, names: readonly string[]): string[] => names.filter((one) => one > name);
