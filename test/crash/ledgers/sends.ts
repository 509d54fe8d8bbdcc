import { History } from '../../support/history/history.ts';
import { Transaction, type Arrival, type Fate, type Order } from '../../support/history/types.ts';

/** What the sender knows of one message, or of all messages of a transaction. */
export class Outcome {
  #state: Fate['outcome'];
  #since = -Infinity;

  constructor(state: Fate['outcome'] = 'unknown') {
    this.#state = state;
  }

  set(state: Fate['outcome']): void {
    this.#state = state;
    this.#since = performance.now();
  }

  /** What holds for a copy of the store that was begun at this time. */
  asOf(time: number): Fate['outcome'] {
    return this.#since <= time ? this.#state : 'unknown';
  }
}

export interface Sent {
  readonly key: string;
  readonly body: string;
  readonly outcome: Outcome;
  id?: string;
}

/** Keeps the sends of a history, to replay them for each copy of a store: the broker's own, a backup and an export. */
export class Sends {
  readonly all: Sent[] = [];
  readonly #bodies: History;
  readonly #order: Order;

  constructor(name: string, order: Order = 'none') {
    this.#bodies = new History(name);
    this.#order = order;
  }

  add(key = '', outcome = new Outcome()): Sent {
    const sent = { key, outcome, body: this.#bodies.bodyOf(this.all.length) };
    this.all.push(sent);
    return sent;
  }

  replay(asOf = Infinity): History {
    const history = new History(this.#bodies.name, { order: this.#order });
    const transactions = new Map(this.all.map(({ outcome }) => [outcome, new Transaction()]));
    for (const { key, outcome, id } of this.all) {
      const number = history.send(key, transactions.get(outcome));
      const state = outcome.asOf(asOf);
      history.identify(number, id);
      if (state === 'confirmed') history.confirm(number);
      if (state === 'aborted') history.abort(number);
      if (state === 'abandoned') history.abandon(number);
    }
    return history;
  }

  /** The violations of a copy that holds exactly these messages. */
  problemsIn(held: readonly Arrival[], asOf?: number): string[] {
    const history = this.replay(asOf);
    for (const arrival of held) history.consume(arrival);
    history.emptied();
    return history.violations.map(({ message }) => message);
  }
}
