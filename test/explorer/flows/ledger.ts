import { History } from '../../support/history/history.ts';
import type { Delivery, Message } from '../../support/uniform-clients/client.ts';
import { Violation } from '../compare.ts';
import { KEY_ATTRIBUTE, keyOf } from './queues.ts';

export interface Destination {
  readonly name: string;
  readonly isOrdered: boolean;
}

/** Numbers a flow's messages, and keeps a `History` for each queue that must get all of them. */
export class Ledger {
  readonly histories: readonly History[];
  readonly #keys: number;
  #batches = 0;

  constructor(source: string, destinations: readonly Destination[], load: { bytes: number; keys: number }) {
    this.#keys = load.keys;
    this.histories = destinations.map(
      ({ name, isOrdered }) =>
        new History(name, { source, order: isOrdered ? 'strict' : 'none', bodyBytes: load.bytes }),
    );
  }

  get confirmed(): number {
    return this.histories[0]!.counts.confirmed;
  }

  get isComplete(): boolean {
    return this.histories.every(({ missing }) => missing.length === 0);
  }

  /** New messages of one key. Every attempt has numbers of its own, so a copy of a refused message shows. */
  begin(count: number): Message[] {
    const key = keyOf(this.#batches++ % this.#keys);
    return Array.from({ length: count }, () => {
      const [number] = this.histories.map((history) => history.send(key));
      const body = this.histories[0]!.bodyOf(number!);
      return { body, key, id: `m${number!}`, attributes: { [KEY_ATTRIBUTE]: key } };
    });
  }

  confirm(messages: readonly Message[]): void {
    for (const history of this.histories)
      for (const { body } of messages) history.confirm(history.numberOf(body));
  }

  /** The messages must never arrive. */
  refuse(messages: readonly Message[]): void {
    for (const history of this.histories)
      for (const { body } of messages) history.abort(history.numberOf(body));
    this.check();
  }

  /** Records deliveries that must be the last of their messages in the destination with this index. */
  consume(index: number, deliveries: readonly Pick<Delivery, 'body'>[]): void {
    for (const { body } of deliveries) this.histories[index]!.consume({ body });
    this.check();
  }

  /** The verdict if no further message comes. */
  loss(): Violation {
    const short = this.histories.find(({ loss }) => loss !== undefined);
    return short === undefined
      ? new Violation('stuck', 'No message arrives, although the sender has not finished')
      : new Violation('lost', `${short.name}: ${short.loss!}`);
  }

  check(): void {
    const [first] = this.histories.flatMap(({ violations }) => violations);
    if (first) throw new Violation(first.verdict, first.message.slice(0, 300));
  }
}
