import type { ChannelName } from '../channel-name.ts';
import type { BrokerError } from '../errors.ts';
import type { Tags } from '../message.ts';

/** The kinds of live channels. Each kind has its own namespace. */
export type LiveKind = 'events' | 'commands' | 'queries';
export type RequestKind = Exclude<LiveKind, 'events'>;

/** A message that is delivered to the current subscribers and never stored. It must not be modified after publishing. */
export interface LiveMessage {
  readonly id: string;
  readonly clientId: string;
  readonly channel: ChannelName;
  readonly metadata: string;
  readonly tags: Tags;
  readonly body: Uint8Array;
  /** Unix ms when the broker accepted it. */
  readonly sentAt: number;
}

/** The key under which a query's reply is cached, and its time to live. */
export interface CacheRule {
  readonly key: string;
  readonly ttlMs: number;
}

/** A message that expects one reply. */
export interface LiveRequest extends LiveMessage {
  readonly kind: RequestKind;
  /** The reply address. The broker generates it, and it is valid for one reply. */
  readonly replyTo: string;
  readonly timeoutMs: number;
  readonly cache: CacheRule | undefined;
  /** The caller's tracing context, which the broker does not interpret. */
  readonly trace: Uint8Array;
}

/** A request as it comes in. Only queries are answered from the cache. */
export type NewRequest = Omit<LiveRequest, 'replyTo' | 'sentAt'>;
export type NewEvent = Omit<LiveMessage, 'sentAt'>;

/** The reply to a request. */
export interface LiveReply {
  readonly clientId: string;
  readonly metadata: string;
  readonly tags: Tags;
  readonly body: Uint8Array;
  /** False if the responder failed. `error` then says why. */
  readonly executed: boolean;
  readonly error: string;
  /** The responder's timestamp, in the responder's own unit. */
  readonly stamp: bigint;
  readonly trace: Uint8Array;
  /** The reply came from the query cache, not from a responder. */
  readonly isCached: boolean;
}

/** Receives a subscriber's messages. The broker calls it synchronously, so it must not throw or block. */
export interface LiveSink<T extends LiveMessage> {
  /** Whether it can take more now. A closed sink must call its subscription's `resume` when it opens again. */
  readonly open: boolean;
  /** Messages that are buffered for it however slow it is. Default: 100. */
  readonly bufferMessages?: number | undefined;
  /** The subscriber's name in message events. */
  readonly consumer?: string | undefined;
  take(message: T): void;
  /** Called when the broker ends the subscription, for example because access was revoked. */
  end?(reason: BrokerError): void;
}

/** A request that waits for its reply. */
export interface PendingReply {
  /** The first reply. Undefined after the timeout, after `cancel` and at shutdown. */
  readonly reply: Promise<LiveReply | undefined>;
  /** Stops waiting for the reply. Idempotent. */
  cancel(): void;
}

export interface LiveSubscription {
  /** The sink has room again. */
  resume(): void;
  /** Ends the subscription. Its buffered messages go to another member of its group, if there is one. Idempotent. */
  cancel(): void;
}

export interface EventSubscribeRequest {
  /** A channel, or a pattern: `*` stands for one token, `>` at the end for one or more. */
  readonly pattern: string;
  /** Subscribers with the same pattern and group share the events. With '', each subscriber gets every event. */
  readonly group: string;
  readonly sink: LiveSink<LiveMessage>;
}

export interface ServeRequest {
  readonly kind: RequestKind;
  readonly channel: ChannelName;
  readonly group: string;
  readonly sink: LiveSink<LiveRequest>;
}

/** A live channel's counters since the process started. */
export interface LiveActivity {
  readonly channel: ChannelName;
  /** Unix ms of the last message; 0 = none yet. */
  readonly lastAt: number;
  readonly inMessages: number;
  readonly inBytes: number;
  readonly outMessages: number;
  readonly outBytes: number;
  /** Replies that reached their callers. */
  readonly replies: number;
  /** Requests that timed out. */
  readonly timedOut: number;
  /** Subscribers of exactly this name, not of wildcard patterns. */
  readonly subscribers: number;
}

/** The stats of all live traffic on this node. */
export interface LiveStats {
  readonly subscribers: number;
  /** The subscribers on other nodes, as far as this node knows. */
  readonly subscribersElsewhere: number;
  readonly pendingRequests: number;
  readonly published: number;
  readonly delivered: number;
  /** Messages dropped because their subscriber read too slowly. */
  readonly dropped: number;
  readonly cachedReplies: number;
}

/**
 * Events, commands and queries, delivered at most once to the current subscribers on any node. Channel names may be
 * aliases.
 */
export interface LiveTraffic {
  /** Publishes an event and returns the number of its recipients. */
  publish(event: NewEvent): number;
  subscribe(request: EventSubscribeRequest): LiveSubscription;
  /** Sends a request. Throws `limit` when too many requests are pending, and `draining` during shutdown. */
  request(request: NewRequest): PendingReply;
  /** Replies to a request. Late replies and replies to unknown addresses are dropped. */
  reply(replyTo: string, reply: LiveReply): void;
  serve(request: ServeRequest): LiveSubscription;
  /**
   * Resolves when the other nodes know all subscriptions made on this node so far, or after `peerWaitMs`. Undefined if
   * no update is in flight. Await it before confirming a subscription to a client.
   */
  announced(): Promise<void> | undefined;
  /**
   * The channels of a kind that were recently used or have subscribers on this node, sorted by name. Patterns are left
   * out.
   */
  activity(kind: LiveKind): readonly LiveActivity[];
  /** Like `activity`, but summed over all nodes. A node that does not answer in time is left out. */
  activityOfAll(kind: LiveKind): Promise<readonly LiveActivity[]>;
  /** Drops a channel's stats on all nodes, unless it has subscribers. */
  forget(kind: LiveKind, channel: ChannelName): void;
  stats(): LiveStats;
}
