import type { ChannelName } from '../../../core/channel-name.ts';
import type { InternalSubscription, InternalSubscriptionKey } from '../../kit/resources/route-endpoints.ts';
import type { Parts } from '../parts.ts';
import { requireUsableFilter } from '../topics/usable-filter.ts';
import { recordsWith } from '../store/queues.ts';
import {
  PREFIX,
  QUEUE_KIND,
  INTERNAL_SUBSCRIPTION_PREFIX,
  internalSubscriptionChannel,
  topicChannel,
} from '../topics/names.ts';
import { copyingAll, type Subscriber, type Subscription } from './subscriber.ts';
import type { StoredMessage } from '../../../core/message.ts';
import { ORIGIN_PROTOCOL, readOrigin } from '../messages/message.ts';
import { clientOfOwner, principalOfOwner } from '../../../core/access/owner.ts';

interface InternalSubscriptionRecord {
  readonly filter: string;
  readonly owner: string | undefined;
}

type MayRead = (user: string | undefined) => boolean;

/** An internal subscription's queue, with the rights of the route's owner. */
class InternalSubscriptionSubscriber implements Subscriber {
  readonly channel: ChannelName;
  /** The owner's principal. */
  readonly #owner: string | undefined;
  readonly #mayReadFilter: () => boolean;
  /** The checks for the topics of the last message that was copied, and of the last that was skipped. */
  #copied: MayRead | undefined;
  #skipped: MayRead | undefined;

  constructor(channel: ChannelName, owner: string | undefined, mayReadFilter: () => boolean) {
    this.channel = channel;
    this.#owner = owner === undefined ? undefined : principalOfOwner(owner);
    this.#mayReadFilter = mayReadFilter;
  }

  get skipsAll(): boolean {
    return this.#skipped?.(this.#owner) === false && this.#copied?.(this.#owner) !== true;
  }

  queues(): boolean {
    return true;
  }

  expiresInQueue(): boolean {
    return false;
  }

  /** While the owner may not read the filter, the route waits, so every message is kept. The route checks each topic when it resumes. */
  mayRead(may: MayRead): boolean {
    if (may(this.#owner)) {
      this.#copied = may;
      return true;
    }
    this.#skipped = may;
    return !this.#mayReadFilter();
  }
}

/** The queues into which routes have a filter's messages copied. They follow the registry, and their messages do not expire. */
export class InternalSubscriptions implements InternalSubscription {
  readonly isMovable = true;
  readonly #parts: Parts;
  readonly #active = new Map<ChannelName, Subscription>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Returns the function that stops following the registry. */
  start(): () => void {
    const { registry } = this.#parts.queues;
    for (const [channel, record] of recordsWith<InternalSubscriptionRecord>(
      registry,
      INTERNAL_SUBSCRIPTION_PREFIX,
    ))
      this.#follow(channel, record);
    return registry.watch(QUEUE_KIND, (key, entry) => {
      const channel = (PREFIX + key) as ChannelName;
      if (channel.startsWith(INTERNAL_SUBSCRIPTION_PREFIX))
        this.#follow(channel, entry?.value as InternalSubscriptionRecord | undefined);
    });
  }

  async open({ source: filter, name, owner }: InternalSubscriptionKey): Promise<ChannelName> {
    const { queues } = this.#parts;
    const channel = internalSubscriptionChannel(name);
    requireUsableFilter(filter, { isShareAllowed: false });
    await queues.inTurn(channel, () => queues.save(channel, { filter, owner }, {}));
    this.#follow(channel, { filter, owner });
    return channel;
  }

  isOpen({ source, name }: InternalSubscriptionKey): boolean {
    const channel = internalSubscriptionChannel(name);
    return this.#active.get(channel)?.filter === source && this.#parts.queues.exists(channel);
  }

  close({ name }: InternalSubscriptionKey): Promise<void> {
    const { queues } = this.#parts;
    return queues.inTurn(internalSubscriptionChannel(name), () =>
      queues.remove(internalSubscriptionChannel(name)),
    );
  }

  topicOf({ origin, body }: StoredMessage): ChannelName | undefined {
    return origin?.protocol === ORIGIN_PROTOCOL
      ? topicChannel(readOrigin(origin.bytes, body).topic)
      : undefined;
  }

  skipsAll(queue: ChannelName): boolean {
    const subscriber = this.#active.get(queue)?.subscriber;
    return subscriber instanceof InternalSubscriptionSubscriber && subscriber.skipsAll;
  }

  #follow(channel: ChannelName, record: InternalSubscriptionRecord | undefined): void {
    const { tree, context } = this.#parts;
    const before = this.#active.get(channel);
    if (before !== undefined) tree.delete(before.filter, before.subscriber);
    this.#active.delete(channel);
    if (record === undefined) return;
    const needed = { kind: 'queue', access: 'read', channel: topicChannel(record.filter) } as const;
    const { owner } = record;
    const mayReadFilter = (): boolean =>
      owner === undefined || clientOfOwner(context.clients, owner).may(needed);
    const subscription = copyingAll(
      new InternalSubscriptionSubscriber(channel, owner, mayReadFilter),
      record.filter,
    );
    this.#active.set(channel, subscription);
    tree.set(record.filter, subscription.subscriber, subscription);
  }
}
