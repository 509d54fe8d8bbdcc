import { History } from './history.ts';
import type { Transaction } from './types.ts';

/** The history of messages that a test names itself. It has no clock, so a lease lasts until its message is released. */
export class NamedHistory extends History {
  readonly #names = new Map<number, string>();
  readonly #numbers = new Map<string, number>();

  constructor(name: string) {
    super(name, { now: () => 0 });
  }

  /** Starts a send. If several messages have one name, `find` returns the last. */
  add(name: string, transaction?: Transaction): number {
    return this.#name(this.send('', transaction), name);
  }

  /** A name that nobody has sent gets a negative number, whose arrival is unexpected. */
  find(name: string): number {
    return this.#numbers.get(name) ?? this.#name(-1 - this.#names.size, name);
  }

  override nameOf(number: number): string {
    return this.#names.get(number)!;
  }

  #name(number: number, name: string): number {
    this.#names.set(number, name);
    this.#numbers.set(name, number);
    return number;
  }
}

/** What a client knows of a message: the broker must have it, may have it, or must not have it. */
export type Claim = 'owed' | 'possible' | 'gone';

/** The history of a broker that was found to have exactly the messages in `found`. */
export function audit(
  name: string,
  claims: Iterable<readonly [message: string, claim: Claim]>,
  found: Iterable<string>,
): History {
  const history = new NamedHistory(name);
  for (const [message, claim] of claims) {
    const number = history.add(message);
    if (claim === 'owed') history.confirm(number);
    if (claim === 'gone') history.removed(number);
  }
  for (const message of found) history.take(history.find(message));
  history.emptied();
  return history;
}
