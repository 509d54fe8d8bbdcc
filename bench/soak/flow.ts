import type { Consumer, Delivery, Message } from '../../test/support/uniform-clients/client.ts';
import { History } from '../../test/support/history/history.ts';
import { BODY_BYTES } from '../client/body.ts';

/** A consumer returns one message in so many once, and never accepts one in so many. Together they stay below the p99. */
const RETRY_EVERY = 500;
const REJECT_EVERY = 2003;
/** Sending fails beyond this many messages under way, which bounds the generator's memory when the broker stalls. */
const PENDING_MAX = 100_000;

/** How a consumer fails now and then. One that `rejects` also retries, and needs a dead-letter queue. */
export type Role = 'accepts' | 'retries' | 'rejects' | 'reads-dead-letters';

/** The application at both ends of one queue. Its history records a message when a consumer accepts it. */
export class Flow {
  readonly history: History;
  readonly #retrying = new Set<number>();
  #retried = 0;
  #deadLettered = 0;

  constructor(name: string) {
    this.history = new History(name, { bodyBytes: BODY_BYTES });
  }

  get counts() {
    const { counts, verdicts } = this.history;
    return {
      sent: counts.sent,
      received: counts.received,
      retried: this.#retried,
      deadLettered: this.#deadLettered,
      duplicated: verdicts.repeated,
    };
  }

  /** Makes `count` messages and calls `send`, which resolves when the broker has confirmed them. */
  async send(count: number, send: (messages: Message[]) => Promise<unknown>): Promise<void> {
    const { history } = this;
    if (history.size >= PENDING_MAX) throw new Error(`${PENDING_MAX} messages have not arrived`);
    const numbers = Array.from({ length: count }, () => history.send());
    await send(numbers.map((number) => ({ body: history.bodyOf(number) })));
    for (const number of numbers) history.confirm(number);
  }

  async settle(consumer: Consumer, deliveries: readonly Delivery[], role: Role): Promise<void> {
    const outcomes = deliveries.map((delivery) => this.#process(delivery, role));
    for (const outcome of new Set(outcomes)) {
      const some = deliveries.filter((_, index) => outcomes[index] === outcome);
      // A protocol without `reject` dead-letters a message that is released too often.
      await (consumer[outcome]?.(some) ?? consumer.release(some));
    }
  }

  #process({ body }: Delivery, role: Role): 'ack' | 'release' | 'reject' {
    const serial = this.history.numberOf(body) + 1;
    if (role === 'rejects' && serial % REJECT_EVERY === 0) return 'reject';
    if (role === 'reads-dead-letters') this.#deadLettered++;
    else if (role !== 'accepts' && serial % RETRY_EVERY === 0 && !this.#retrying.delete(serial)) {
      this.#retrying.add(serial);
      this.#retried++;
      return 'release';
    }
    this.history.consume({ body });
    return 'ack';
  }
}
