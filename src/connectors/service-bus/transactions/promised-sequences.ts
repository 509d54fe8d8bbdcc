import type { IdSource } from '../../../base/ids.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { MessageRange } from '../../../core/browse-types.ts';
import type { Entity } from '../entities/entity.ts';
import { ServiceBusMessage } from '../messages/message.ts';

/** No queue reaches this sequence number. */
const FIRST = 2 ** 52;
/** How many numbers a node remembers. */
const REMEMBERED_MAX = 100_000;
const PAGE = { max: 1_000, maxBytes: 1024 * 1024 } as const;

/**
 * A client that schedules a message in a transaction is told its sequence number at once, but the message gets one only at the commit.
 * So it is given a stand-in, which is stored with the message. A node that does not remember it searches the scheduled messages.
 */
export class PromisedSequences {
  readonly #broker: Broker;
  readonly #sequences = new Map<string, number>();

  /** `broker` must be able to read every queue, because a client that may only send can cancel. */
  constructor(broker: Broker) {
    this.#broker = broker;
  }

  promise(ids: IdSource): number {
    return FIRST + Buffer.from(ids.bytes(6)).readUIntBE(0, 6);
  }

  keep(entityId: string, promised: number, sequence: number): void {
    this.#sequences.set(`${entityId} ${promised}`, sequence);
    if (this.#sequences.size > REMEMBERED_MAX)
      this.#sequences.delete(this.#sequences.keys().next().value as string);
  }

  /** Any other number stands for itself. */
  async resolve({ id, channel }: Entity, numbers: readonly number[]): Promise<number[]> {
    const sequences = new Map(numbers.map((number) => [number, this.#sequences.get(`${id} ${number}`)]));
    const unknown = new Set(
      numbers.filter((number) => number >= FIRST && sequences.get(number) === undefined),
    );
    for (let after: number | undefined = 0; after !== undefined && unknown.size > 0;) {
      const select: MessageRange = { state: 'delayed', after };
      const page = await this.#broker.browse({ channel, select, ...PAGE });
      for (const { message, sequence } of page.messages) {
        const { promised = 0 } = ServiceBusMessage.fromStored(message, channel).facts;
        if (unknown.delete(promised)) sequences.set(promised, sequence);
      }
      after = page.last;
    }
    return numbers.map((number) => sequences.get(number) ?? number);
  }
}
