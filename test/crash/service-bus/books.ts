/*
 * A teller handles an order in one transaction, which settles it, updates the session's
 * state and issues a receipt. So at any moment each order is in exactly one place: waiting, deferred or receipted.
 */
import { Sends, type Sent } from '../ledgers/sends.ts';

export const SESSIONS = ['a', 'b', 'c', 'd', 'e', 'f'];
export const ORDERS = 'orders';
export const REMINDERS = 'reminders';
/** Several, so that in a cluster some are in another partition than the orders. */
export const RECEIPT_QUEUES = ['receipts-1', 'receipts-2', 'receipts-3'];
export const RECEIPT_TOPIC = 'events';

export interface SessionState {
  /** Grows with each transaction. */
  readonly version: number;
  /** The index of the session's first order that no teller has handled. */
  readonly next: number;
  /** The sequence number of each deferred order, by its body. */
  readonly deferred: Readonly<Record<string, number>>;
}

export const FIRST_STATE: SessionState = { version: 0, next: 0, deferred: {} };

export interface Held {
  readonly body: string;
  readonly sequence: number;
  readonly state: 'active' | 'deferred' | 'scheduled';
  readonly stamp: string;
}

/** What a broker holds. A receipt has the body of its order. */
export interface Holdings {
  readonly states: Readonly<Record<string, SessionState>>;
  readonly orders: readonly Held[];
  readonly receipts: readonly Held[];
  readonly reminders: readonly Held[];
}

/** What the clients have seen. */
export class Books {
  readonly orders = new Sends('orders');
  /** Each transaction leaves its stamp on the message that it sends, defers or dead-letters. */
  readonly stamps = new Sends('stamps');
  readonly reminders = new Sends('reminders');
  readonly problems: string[] = [];
  /** The bodies of each session's orders, and when each version of its state was confirmed. */
  readonly #sessions = new Map(
    SESSIONS.map((name) => [name, { bodies: [] as string[], versions: new Map<number, number>() }]),
  );

  addOrder(session: string): Sent {
    const order = this.orders.add(session);
    this.#sessions.get(session)!.bodies.push(order.body);
    return order;
  }

  orderAt(session: string, index: number): string {
    return this.#sessions.get(session)!.bodies[index] ?? 'an order that nobody sent';
  }

  committed(session: string, version: number): void {
    const { versions } = this.#sessions.get(session)!;
    if (versions.has(version))
      this.problems.push(`two tellers have committed version ${version} of ${session}`);
    versions.set(version, performance.now());
  }

  problemsIn(holdings: Holdings, asOf: number): string[] {
    const { orders, receipts, reminders } = holdings;
    const stamped = [...receipts, ...orders.filter(({ state }) => state === 'deferred')];
    return [
      ...this.orders.problemsIn([...orders, ...receipts], asOf),
      ...this.stamps.problemsIn(
        stamped.map(({ stamp }) => ({ body: stamp })),
        asOf,
      ),
      ...this.reminders.problemsIn(reminders, asOf),
      ...reminders
        .filter(({ state }) => state !== 'scheduled')
        .map(({ body }) => `${body} is no longer scheduled`),
      ...this.#stateProblems(holdings, asOf),
    ];
  }

  /** Each order is where its session's state says. */
  *#stateProblems({ states, orders, receipts }: Holdings, asOf: number): Iterable<string> {
    const places = new Map(receipts.map(({ body }) => [body, 'receipted']));
    for (const { body, state, sequence } of orders)
      places.set(body, state === 'deferred' ? `deferred as ${sequence}` : state);
    for (const [session, { bodies, versions }] of this.#sessions) {
      const { version, next, deferred } = states[session] ?? FIRST_STATE;
      if ([...versions].some(([confirmed, time]) => confirmed > version && time <= asOf))
        yield `the state of ${session} went back to version ${version}`;
      const count = Math.max(next, bodies.findLastIndex((body) => places.has(body)) + 1);
      for (let index = 0; index < count; index++) {
        const body = this.orderAt(session, index);
        const handled = deferred[body] === undefined ? 'receipted' : `deferred as ${deferred[body]}`;
        const expected = index < next ? handled : 'active';
        const found = places.get(body) ?? 'missing';
        if (found !== expected) yield `${body} should be ${expected}, but is ${found}`;
      }
    }
  }
}
