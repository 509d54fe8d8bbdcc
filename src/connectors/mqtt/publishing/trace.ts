import type { ChannelName } from '../../../core/channel-name.ts';
import type { Provenance } from '../../../core/message.ts';
import type { DropEvent, MessageEvent, MessageEvents, MissedRoutes } from '../../../core/ports/observer.ts';
import type { Message } from '../messages/message.ts';
import { contentOf } from '../messages/view.ts';
import { INBOX_CHANNEL, topicChannel } from '../topics/names.ts';
import type { Subscriber } from './subscriber.ts';

/** The subscribers that get events of their own about copies that no queue holds. One more event says that there were others. */
const SUBSCRIBERS_MAX = 100;

/** Reports what the core cannot see of one publish. */
export class PublishTrace {
  readonly id: string;
  readonly provenance: Provenance;
  readonly #events: MessageEvents;
  readonly #message: Message;
  readonly #common: Pick<MessageEvent, 'at' | 'resource' | 'messageId' | 'publication'>;
  #subscribers = 0;

  constructor(
    events: MessageEvents,
    message: Message,
    { id, at }: { readonly id: string; readonly at: number },
  ) {
    const [resource, publication] = [topicChannel(message.topic), events.nextPublication()];
    this.id = id;
    this.provenance = { source: resource, parentId: id, publication };
    this.#events = events;
    this.#message = message;
    this.#common = { at, resource, messageId: id, publication };
  }

  /** `inboxId` is the id that a message of the bridged exchange had in the inbox. */
  published(client: string, missed?: MissedRoutes, inboxId?: string): void {
    this.#events.report({
      ...this.#common,
      event: 'published',
      client,
      source: inboxId === undefined ? undefined : INBOX_CHANNEL,
      parentId: inboxId === this.id ? undefined : inboxId,
      missed,
      routingKey: missed && this.#message.topic,
      content: () => contentOf(this.#message),
    });
  }

  unmatched(): DropEvent {
    const kept =
      this.#message.retain && this.#message.payload.length > 0 ? '; it is retained for later ones' : '';
    return { ...this.#common, reason: `no subscription matches the topic${kept}` };
  }

  filtered(target: ChannelName, reason: string): void {
    if (this.#hasRoom()) this.#events.report({ ...this.#common, event: 'filtered', target, reason });
  }

  droppedCopy(target: ChannelName, reason: string): DropEvent | undefined {
    return this.#hasRoom() ? { ...this.#common, target, reason } : undefined;
  }

  /** For a QoS 0 copy that went straight to the connection. */
  delivered({ channel, link }: Subscriber): void {
    if (!this.#hasRoom()) return;
    const here = { ...this.#common, resource: channel, content: () => contentOf(this.#message) };
    const receiver = { consumer: link?.clientId, connection: link?.describeConnection() };
    this.#events.report({ ...here, event: 'enqueued', source: this.#common.resource });
    this.#events.report({ ...here, ...receiver, event: 'delivered', attempt: 1 });
    this.#events.report({ ...here, ...receiver, event: 'acked', reason: 'QoS 0 needs no acknowledgement' });
  }

  #hasRoom(): boolean {
    if (++this.#subscribers === SUBSCRIBERS_MAX + 1) {
      const reason = `only the first ${SUBSCRIBERS_MAX} subscribers without a queued copy are traced`;
      this.#events.report({ ...this.#common, event: 'filtered', reason });
    }
    return this.#subscribers <= SUBSCRIBERS_MAX;
  }
}
