import type { ChannelName } from './channel-name.ts';
import type { MessagePolicy, OutgoingMessage } from './message.ts';
import type { PeekedMessage } from './queue-types.ts';

export const MESSAGE_STATES = ['ready', 'delayed', 'in-flight'] as const;

export type MessageState = (typeof MESSAGE_STATES)[number];

/** Names one message of a queue, also after a restart. The time tells it from a message of an earlier queue with the same name. */
export interface MessageRef {
  readonly sequence: number;
  readonly enqueuedAt: number;
}

/** The messages in one state, or in any, whose sequences are above `after` and at most `upTo`. */
export interface MessageRange {
  readonly state: MessageState | 'any';
  readonly after: number;
  /** Absent: up to the newest message. */
  readonly upTo?: number | undefined;
}

export interface BrowseRequest {
  /** A queue with all its message groups, or one group. */
  readonly channel: ChannelName;
  readonly select: MessageRange | { readonly refs: readonly MessageRef[] };
  readonly max: number;
  /** No message is added once the page has this many bytes. */
  readonly maxBytes: number;
}

export interface BrowsedMessage extends PeekedMessage {
  readonly state: MessageState;
  /** Deliveries including uncounted ones, such as those that a dead letter had in its source queue. */
  readonly attempt: number;
}

export interface BrowsePage {
  /** In sequence order. */
  readonly messages: readonly BrowsedMessage[];
  /** The last sequence that the page covers. Undefined if no selected message follows. */
  readonly last: number | undefined;
  /** The sequence of the queue's newest message. */
  readonly newest: number;
}

/** The content that takes the place of a moved message's. */
export type Replacement = Pick<
  OutgoingMessage,
  'body' | 'id' | 'clientId' | 'note' | 'metadata' | 'tags' | 'origin' | 'policy' | 'priority'
>;

export interface TakeOrder extends MessageRef {
  /** The queue or message group to move the message to. Absent: the message is deleted. */
  readonly to?: ChannelName | undefined;
  readonly replacement?: Replacement | undefined;
  /** The message's own priority. 0 means that it has none, unless `isPriorityGiven` is set. */
  readonly priority?: number | undefined;
  /** The sender has given the priority. It matters for 0, which ranks below none in a queue with `ordering`. */
  readonly isPriorityGiven?: boolean | undefined;
  /** The message's own delivery limit in its new queue. */
  readonly limit?: Pick<MessagePolicy, 'maxReceiveCount' | 'maxReceiveQueue'> | undefined;
}

export interface TakeRequest {
  readonly channel: ChannelName;
  /** Carried out in sequence order. */
  readonly orders: readonly TakeOrder[];
  /** What happens to a message that a consumer holds. Once it is taken, that consumer's lease is no longer valid. */
  readonly inFlight: 'take' | 'leave';
  /** For message events: why the messages are taken, and by whom. */
  readonly reason: string;
  readonly client: string;
}

/** Unless the status is `taken`, the request has not changed the message. */
export type TakeOutcome =
  | { readonly status: 'taken' | 'gone' | 'in-flight' }
  | { readonly status: 'failed'; readonly error: string };
