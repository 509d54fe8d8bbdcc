import type { ChannelName } from './channel-name.ts';

/** The connection of a consumer, by which a person can find its process. It is built once for each connection. */
export interface ConsumerConnection {
  /** As in the admin API's list of connections. */
  readonly id: string;
  readonly address: string;
  /** What the client calls the connection. */
  readonly name?: string | undefined;
  readonly library?: string | undefined;
}

/** A protocol's names for a lease, an ordered message group and a consumer's limit on unacknowledged messages, as they stand in reasons. */
export interface ProtocolTerms {
  readonly leaseTerm: string;
  readonly groupTerm: string;
  readonly prefetchTerm: string;
  /** The adjective for a message that only a receive by its sequence gets. Absent: `parked`. */
  readonly parkedTerm?: string | undefined;
}

/** What can keep a message in its queue, or from the readers of its log. */
export const WAIT_CODES = [
  'in-flight',
  'ack-waits',
  'group-blocked',
  'group-locked',
  'parked',
  'delayed',
  'back-off',
  'fault',
  'dead-letter-held',
  'no-consumer',
  'not-polled',
  'prefetch-limit',
  'paused',
  'queue-paused',
  'in-flight-limit',
  'seeking',
  'store-behind',
  'in-line',
  'rebalancing',
  'skipped',
  'open-transaction',
  'route-waiting',
  'unknown',
] as const;

export type WaitCode = (typeof WAIT_CODES)[number];

/** Most messages that one inspection explains. */
export const INSPECTED_MAX = 10_000;

export interface InspectRequest {
  readonly channel: ChannelName;
  /** The messages to explain, by the ids that the queue's clients see. */
  readonly ids?: readonly string[] | undefined;
  /** Those of `ids` that several messages may have. All of these messages are explained, not only the first. */
  readonly sharedIds?: readonly string[] | undefined;
  /** Ready messages from a peek or a browse. The answer says which of them their group holds back. */
  readonly ready?: readonly { readonly channel: ChannelName; readonly sequence: number }[] | undefined;
  readonly withReceivers?: boolean | undefined;
  readonly withGroups?: boolean | undefined;
}

export interface NamedConsumer {
  /** As in message events. */
  readonly consumer?: string | undefined;
  readonly connection?: ConsumerConnection | undefined;
}

/** Why one message waits. Times are Unix ms. */
export interface Wait extends NamedConsumer {
  readonly code: WaitCode;
  /** When the lease, the last poll or the dead letter's wait began. */
  readonly since?: number | undefined;
  /** When the message was enqueued, or its delay ended. */
  readonly readyAt?: number | undefined;
  /** For `in-flight`, whether the message has been delivered before. */
  readonly isRedelivered?: boolean | undefined;
  /** For `in-line`, whether the consumer has a selector. */
  readonly hasSelector?: boolean | undefined;
  /** When the wait ends by itself. */
  readonly until?: number | undefined;
  /** The cause of a pause, a fault or a dead letter's wait, as a sentence fragment. For `group-locked` and `no-consumer`, the group. */
  readonly detail?: string | undefined;
  /** For `prefetch-limit` and `paused`, the number of consumers. For `in-flight-limit`, the messages in flight. For `no-consumer`, the locked groups. */
  readonly count?: number | undefined;
  /** The consumer's prefetch, if it has been reached. */
  readonly prefetch?: number | undefined;
  /** The key of its group, in a queue with a `groupKey`. */
  readonly group?: string | undefined;
  /** The ready messages before this one, in its queue or ordered group. */
  readonly ahead?: number | undefined;
  /** The earlier message of its group that it waits for. The id is absent if that message is only on disk. */
  readonly blocker?: (Wait & { readonly id?: string | undefined }) | undefined;
}

/** A consumer of a queue, or a client that polls it. */
export interface InspectedReceiver extends NamedConsumer {
  readonly kind: 'consumer' | 'poller';
  /** The most unacknowledged messages that it accepts; 0 = no limit. Absent for a poller. */
  readonly prefetch?: number | undefined;
  readonly unacknowledged: number;
  readonly lastPollAt?: number | undefined;
  /** Why it takes no messages at the moment. */
  readonly paused?: string | undefined;
}

/** A message group, with the holder of its lock. Times are Unix ms. */
export interface InspectedGroup extends NamedConsumer {
  readonly channel: ChannelName;
  readonly ready: number;
  readonly inFlight: number;
  readonly delayed: number;
  readonly lockedUntil?: number | undefined;
  /** A state that is large or damaged has no bytes here. */
  readonly state?: { readonly setAt: number; readonly base64?: string } | undefined;
}

export interface InspectedGroups {
  readonly listed: readonly InspectedGroup[];
  readonly total: number;
}

/** The live state of a queue, as plain data. */
export interface Inspection {
  readonly now: number;
  /** The resource under which the queue's events are reported. */
  readonly resource: ChannelName | undefined;
  readonly terms: ProtocolTerms;
  /** The messages of `ids` that were found. */
  readonly waits: readonly (Wait & { readonly id: string; readonly queueSlot: number })[];
  /** False if the queue has messages that the search did not identify, so that a missing id may still be there. */
  readonly isComplete: boolean;
  /** The messages of `ready` that are blocked. */
  readonly blocked: readonly (Wait & { readonly sequence: number })[];
  readonly receivers: readonly InspectedReceiver[];
  /** With `withGroups`. */
  readonly groups?: InspectedGroups;
}

/** A wait that has lasted this long counts as stuck. A shorter one may be a consumer's restart, or ordinary work. */
export const STUCK_AFTER_MS = 30_000;
