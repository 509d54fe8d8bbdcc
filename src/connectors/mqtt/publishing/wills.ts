import { realTime } from '../../../base/clock.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { BrokerError, isOutage, kindForClient } from '../../../core/errors.ts';
import { expiryOf, type Message } from '../messages/message.ts';
import { pack, type Packed } from '../messages/packed.ts';
import type { Parts } from '../parts.ts';
import { deleteState, putState } from '../store/state-map.ts';
import type { Publisher } from './publisher.ts';
import type { Subscriber } from './subscriber.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { requireUnreserved } from '../topics/reserved.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';
import { NO_HOST } from '../../../core/access/resource.ts';

export const WILL_KEY = 'will ';
const RETRY_MS = 1000;

export type Will = Packed<{
  readonly id: string;
  readonly clientId: string;
  /** Whose rights it is published with. Absent: there were no access rules. */
  readonly user?: string | undefined;
  /** Whether `user` is one of the broker's users, whose removal discards the will. */
  readonly isBrokerUser?: boolean | undefined;
  readonly delaySeconds: number;
  /** Counted from the time when the will is published. */
  readonly expirySeconds: number | undefined;
}>;

/** Takes the wills of some topics in place of the publisher. For the other topics, its methods return false and undefined. */
interface WillMapping {
  checkWill(client: Client, topic: string): boolean;
  publishWill(will: Will): Promise<unknown> | undefined;
}

/** Keeps each will in the state map from its CONNECT until it is published or discarded, so that a crash does not lose it. */
export class Wills {
  readonly #parts: Parts;
  readonly #publisher: Publisher;
  readonly #mapping: WillMapping | undefined;
  /** Rises at a reset and at the stop, which end the retries. */
  #epoch = 0;

  constructor(parts: Parts, publisher: Publisher, mapping: WillMapping | undefined) {
    this.#parts = parts;
    this.#publisher = publisher;
    this.#mapping = mapping;
  }

  create(message: Message, note: Omit<Will['note'], 'id'>): Will {
    const { ids, identity } = this.#parts.context;
    return pack(message, {
      ...note,
      id: ids.uuid(),
      isBrokerUser: identity.users?.has(nameOf(note.user ?? '')),
    });
  }

  /** Never rejects: a client must be able to connect and empty its queue during a resource alarm. */
  async store({ note, bytes }: Will): Promise<void> {
    await this.#parts.writer.store([putState(WILL_KEY + note.id, bytes)]).catch((error: unknown) => {
      this.#parts.warn('Failed to store an MQTT will, which is kept in memory only', error);
    });
  }

  discard({ note }: Will): void {
    this.#retried((again) =>
      this.#parts.writer.write({
        messages: [deleteState(WILL_KEY + note.id)],
        done: (error) => error && again(),
      }),
    );
  }

  /**
   * The will leaves the state map in the entry that stores its copies. If the broker is stopping, the next start publishes it. `sender` is
   * its client's session, whose subscriptions with No Local do not get it [MQTT-3.8.3-3].
   */
  publish(will: Will, sender?: Subscriber): void {
    const { config, context, counters, warn } = this.#parts;
    const { id, clientId, expirySeconds } = will.note;
    if (!this.#isStillAllowed(will)) {
      this.discard(will);
      return;
    }
    let { retain } = will.message;
    this.#retried((again) => {
      const diverted = this.#mapping?.publishWill(will);
      if (diverted !== undefined) {
        void this.#finishDiverted(will, diverted, again);
        return;
      }
      const expiresAt = expiryOf(
        expirySeconds,
        config.capabilities.maxMessageExpirySeconds,
        context.clock.now(),
      );
      this.#publisher.publish({
        message: { ...will.message, retain, expiresAt },
        clientId,
        sender,
        id,
        state: deleteState(WILL_KEY + id),
        toExchange: 'if-possible',
        done: (error) => {
          if (error === undefined) counters.published_wills_total++;
          if (error === undefined || error.kind === 'draining') return;
          warn('Failed to publish an MQTT will, and will try again', error);
          // There is no room for another retained message, but the subscribers can still have it.
          if (kindForClient(error) === 'limit') retain = false;
          again();
        },
      });
    });
  }

  /** The will stays stored until its channel has taken it, or has refused it for a reason that is not the broker's own. */
  async #finishDiverted(will: Will, sent: Promise<unknown>, again: () => void): Promise<void> {
    try {
      await sent;
    } catch (error) {
      const willRetry = isOutage(error);
      this.#parts.warn(`Failed to publish an MQTT will${willRetry ? ', and will try again' : ''}`, error);
      if (willRetry) {
        if (BrokerError.from(error).kind !== 'draining') again();
        return;
      }
    }
    this.discard(will);
  }

  /** Throws unless the client may publish a will to the topic. */
  requireAllowed(client: Client, topic: string): void {
    requireUnreserved(topic);
    if (this.#mapping?.checkWill(client, topic) !== true)
      requireNeeds(client, MQTT_RIGHTS.connect.each.will, topic);
  }

  #isStillAllowed({ note: { user, isBrokerUser }, message }: Will): boolean {
    const { clients, identity } = this.#parts.context;
    if (user === undefined) return true;
    if (isBrokerUser === true && identity.users?.has(nameOf(user)) === false) return false;
    try {
      this.requireAllowed(clients.clientOf(user, NO_HOST), message.topic);
      return true;
    } catch (error) {
      this.#parts.warn('Discarded an MQTT will that its owner may no longer publish', error);
      return false;
    }
  }

  endRetries(): void {
    this.#epoch++;
  }

  #retried(attempt: (again: () => void) => void): void {
    const epoch = this.#epoch;
    attempt(() =>
      realTime(this.#parts.context.clock).after(
        RETRY_MS,
        () => epoch === this.#epoch && this.#retried(attempt),
      ),
    );
  }
}
