import type { ChannelName } from '../../../core/channel-name.js';
import type { Tap, TapKey } from '../../kit/resources/route-ends.js';
import type { Parts } from '../parts.js';
import { requireUsableFilter } from '../sessions/subscriptions.js';
import { recordsWith } from '../store/queues.js';
import { PREFIX, QUEUE_KIND, TAP_PREFIX, tapChannel } from '../topics/names.js';
import { copyingAll, type Subscription } from './subscriber.js';

interface TapRecord {
  readonly filter: string;
  readonly owner: string | undefined;
}

/** The queues into which routes have a filter's messages copied. They follow the registry, and their messages do not expire. */
export class Taps implements Tap {
  readonly registryKinds = [];
  readonly isMovable = true;
  readonly #parts: Parts;
  readonly #active = new Map<ChannelName, Subscription>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Returns the function that stops following the registry. */
  start(): () => void {
    const { registry } = this.#parts.queues;
    for (const [channel, record] of recordsWith<TapRecord>(registry, TAP_PREFIX))
      this.#follow(channel, record);
    return registry.watch(QUEUE_KIND, (key, entry) => {
      const channel = (PREFIX + key) as ChannelName;
      if (channel.startsWith(TAP_PREFIX)) this.#follow(channel, entry?.value as TapRecord | undefined);
    });
  }

  async open({ source: filter, name, owner }: TapKey): Promise<ChannelName> {
    const { queues } = this.#parts;
    const channel = tapChannel(name);
    requireUsableFilter(filter, { isShareAllowed: false });
    await queues.inTurn(channel, () => queues.save(channel, { filter, owner }, {}));
    this.#follow(channel, { filter, owner });
    return channel;
  }

  isOpen({ source, name }: TapKey): boolean {
    const channel = tapChannel(name);
    return this.#active.get(channel)?.filter === source && this.#parts.queues.exists(channel);
  }

  close({ name }: TapKey): Promise<void> {
    const { queues } = this.#parts;
    return queues.inTurn(tapChannel(name), () => queues.remove(tapChannel(name)));
  }

  #follow(channel: ChannelName, record: TapRecord | undefined): void {
    const { tree } = this.#parts;
    const before = this.#active.get(channel);
    if (before !== undefined) tree.delete(before.filter, before.subscriber);
    this.#active.delete(channel);
    if (record === undefined) return;
    const subscription = copyingAll(
      { channel, queues: () => true, expiresInQueue: () => false, mayRead: (may) => may(record.owner) },
      record.filter,
    );
    this.#active.set(channel, subscription);
    tree.set(record.filter, subscription.subscriber, subscription);
  }
}
