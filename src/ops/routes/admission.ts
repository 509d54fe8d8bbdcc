import { Room } from '../../connectors/kit/delivery/room.js';
import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';

/**
 * The room for one batch in a target queue, or in the queues behind a target. One of those that drops its oldest messages holds nothing
 * back, because it would stop the messages of all the others.
 */
export class Admission {
  readonly #broker: Broker;
  readonly #isQueue: boolean;
  /** The name of a queue behind the target is left out, because the route's owner may not be allowed to see it. */
  readonly #place: string;
  /** Undefined for a queue without a limit. */
  readonly #limits = new Map<ChannelName, { readonly room: Room; readonly bytesMax: number } | undefined>();

  constructor(broker: Broker, target: ChannelName, isQueue: boolean) {
    this.#broker = broker;
    this.#isQueue = isQueue;
    this.#place = isQueue ? `'${target}'` : `'${target}' leads to a queue that`;
  }

  knows(queues: readonly ChannelName[]): boolean {
    return queues.every((queue) => this.#limits.has(queue));
  }

  async measure(queues: readonly ChannelName[]): Promise<void> {
    const broker = this.#broker;
    for (const queue of queues.filter((one) => !this.#limits.has(one))) {
      this.#limits.set(queue, undefined);
      const settings = broker.queueStats(queue)?.settings;
      if (settings === undefined || (settings.maxLength === 0 && settings.maxLengthBytes === 0)) continue;
      if (!this.#isQueue && settings.overflow === 'drop-head') continue;
      await broker.refresh([queue]);
      const room = new Room(broker, queue, { alsoIfRejecting: true });
      this.#limits.set(queue, { room, bytesMax: settings.maxLengthBytes });
    }
  }

  /** Takes room in queues that were measured. Throws `limit` if the message must wait, and `invalid-argument` if it can never fit. */
  take(queues: readonly ChannelName[], body: Uint8Array): void {
    for (const queue of queues) {
      const bytesMax = this.#limits.get(queue)?.bytesMax ?? 0;
      if (bytesMax > 0 && bytesMax < body.length)
        throw new BrokerError(
          'invalid-argument',
          `The message has ${body.length} bytes, and ${this.#place} holds at most ${bytesMax} bytes.`,
        );
    }
    for (const queue of queues)
      if (this.#limits.get(queue)?.room.take(body) === false)
        throw new BrokerError('limit', `Its target ${this.#place} is full.`);
  }
}
