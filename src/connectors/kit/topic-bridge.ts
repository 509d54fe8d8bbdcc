/** Joins the topics of one connector with an exchange of another. Both run on the controller's leader. See docs/adr/0060. */
import type { ChannelName } from '../../core/channel-name.ts';
import type { OutgoingMessage, StoredMessage } from '../../core/message.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import type { PortableMessage } from './portable/message.ts';

/** The bridge that the configuration asks for. */
export interface BridgePlan {
  readonly vhost: string;
  readonly exchange: string;
  /** Where the exchange puts its messages for the topics' subscribers. The connector with the topics creates and consumes it. */
  readonly inbox: ChannelName;
  /** Resolves with the `TopicBridge.hasSubscribers` that applies until the connector with the topics has started. */
  readonly loadStoredSubscribers: (registry: RegistryView) => Promise<(topic: string) => boolean>;
}

/** What the copies of a message are stored with, besides its content. */
export interface BridgedSend extends Pick<OutgoingMessage, 'id' | 'clientId' | 'note' | 'provenance'> {
  readonly expirationMs: number | undefined;
}

/** The copies of one message, for queues and for logs. */
export interface BridgedCopies {
  readonly messages: readonly OutgoingMessage[];
  readonly appends: readonly OutgoingMessage[];
  /** Whether one of the queues is full and would refuse its copy. */
  readonly isBlocked: boolean;
}

export interface BridgedExchange {
  /** Whether its own clients need a password. */
  readonly hasUsers: boolean;
  /** Why it cannot take messages now, as the end of a sentence. */
  problem(): string | undefined;
  /** Routes a message, and leaves storing its copies to the caller. None is for the inbox. Throws BrokerError if it cannot be carried. */
  route(message: PortableMessage, send: BridgedSend): BridgedCopies;
  /** Counts a message in the exchange's statistics. */
  countPublish(): void;
  /** Must be called whenever `TopicBridge.hasSubscribers` may give another answer. */
  subscribersChanged(): void;
  /** Set once a migration has run. New subscriptions to these filters wait for it before they are confirmed. */
  readonly onSubscribing?: ((filters: readonly string[]) => Promise<void>) | undefined;
}

/** Reads a message of the inbox. Undefined for one that did not come from an exchange. */
export type InboxReader = (stored: StoredMessage) => PortableMessage | undefined;

/**
 * Where the two connectors meet. A node has one, and each connector fills in its part. The key and the `reply-to` of a message that
 * crosses it are topics, whose levels are separated by slashes.
 */
export interface TopicBridge {
  /** Undefined: the bridge is off. */
  readonly plan: BridgePlan | undefined;
  /** Set, if there is a plan, before any connector starts. */
  exchange?: BridgedExchange;
  /** Set without a plan too, because an earlier run may have left messages in the inbox. */
  loadReader?: () => Promise<InboxReader>;
  /** Set, if there is a plan, before any connector starts. */
  hasSubscribers?: (topic: string) => boolean;
  /** The filters that have subscribers. */
  filters?: () => Iterable<string>;
  /** The queues of the subscribers that a message from the inbox would reach. */
  queuesOf?: (topic: string) => readonly ChannelName[];
}
