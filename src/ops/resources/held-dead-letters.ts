// Finds the queues that hold dead letters although no setting leads there any more, as when their source has been deleted.
import { PLAIN_FORMAT, type DeadLetterOrigin } from '../../connectors/kit/resources/message-format.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { routingOf, type ResourceView } from './view.ts';

/** What one request may read. The queues beyond it are examined by the next requests. */
const EXAMINED_MAX = { queues: 200, bytes: 16 * 1024 * 1024 } as const;
const REMEMBERED_QUEUES_MAX = 20_000;

interface OldestMessage {
  readonly enqueuedAt: number;
  readonly origin: DeadLetterOrigin | undefined;
  readonly expires: boolean;
}

const remembered = new WeakMap<Broker, Map<ChannelName, OldestMessage>>();

/** Judges a queue without consumers by its oldest ready message, which is read again only when another has become the oldest. */
export class HeldDeadLetters {
  readonly #view: ResourceView;
  readonly #known: Map<ChannelName, OldestMessage>;
  readonly #left: { queues: number; bytes: number } = { ...EXAMINED_MAX };

  constructor(view: ResourceView) {
    this.#view = view;
    this.#known = remembered.getOrInsertComputed(view.parts.broker, () => new Map());
  }

  /** Call it after the view's `refresh`. */
  async areIn(queue: Resource): Promise<boolean> {
    const { broker } = this.#view.parts;
    const origin = (await this.#oldestOf(queue))?.origin;
    if (origin === undefined || origin.source === queue.channel) return false;
    // A work queue in a retry loop gets dead letters too.
    return (
      origin.source === undefined ||
      broker.queueStats(origin.source) === undefined ||
      !routingOf(queue).links.some(({ relation }) => relation === 'dead-letter')
    );
  }

  /** Whether the queue's messages expire, by its time to live or by their own. */
  async expireIn(queue: Resource): Promise<boolean> {
    const stats = this.#view.parts.broker.queueStats(queue.channel);
    if (stats === undefined) return false;
    return stats.settings.messageTtlMs !== 0 || ((await this.#oldestOf(queue))?.expires ?? stats.expired > 0);
  }

  async #oldestOf(resource: Resource): Promise<OldestMessage | undefined> {
    const {
      parts: { broker },
      manager,
    } = this.#view;
    const { channel } = resource;
    const stats = broker.queueStats(channel, true);
    if (
      stats?.channel !== channel ||
      stats.ready === 0 ||
      stats.inFlight + stats.consumers + stats.waiters > 0
    )
      return undefined;
    const enqueuedAt = stats.activity?.oldestEnqueuedAt ?? 0;
    const known = this.#known.get(channel);
    if (known?.enqueuedAt === enqueuedAt) return known;
    if (this.#left.queues-- <= 0 || this.#left.bytes <= 0) return undefined;
    this.#left.bytes -= stats.bytes / stats.ready;
    try {
      const {
        messages: [oldest],
      } = await broker.browse({ channel, select: { state: 'ready', after: 0 }, max: 1, maxBytes: 1 });
      const { format = PLAIN_FORMAT } = manager.collection(resource.kind);
      const origin = oldest && format.show(oldest, { broker, channel, resource }).deadLetter;
      if (this.#known.size >= REMEMBERED_QUEUES_MAX) this.#known.clear();
      const examined = { enqueuedAt, origin, expires: oldest !== undefined && oldest.expiresAt > 0 };
      this.#known.set(channel, examined);
      return examined;
    } catch (caught) {
      // It has been deleted, or its leader is away.
      if (caught instanceof BrokerError) return undefined;
      throw caught;
    }
  }
}
