// What the leader of a queue or a log can read of its consumers' progress. Nothing here crosses nodes. See docs/adr/0106.
import type { ChannelName } from './channel-name.ts';
import type { DropReason } from './drop-reasons.ts';
import type { QueueSettings } from './queue-types.ts';
import type { NamedConsumer } from './waiting-types.ts';

/** Finds a message again in a later sample, also after a requeue has changed its sequence. */
export interface MessageMark {
  readonly slot: number;
  readonly enqueuedAt: number;
}

export interface SampledMessage extends MessageMark {
  readonly sequence: number;
  /** All of its deliveries. The count stops at `DELIVERIES_COUNTED_MAX`. */
  readonly deliveries: number;
  /** The deliveries that count towards `deliveryLimit`. */
  readonly receives: number;
  /** 0 = none. */
  readonly deliveryLimit: number;
  /** Undefined unless it is in flight. `holder` numbers the queue's receivers. */
  readonly lease: { readonly holder: number; readonly hasDeadline: boolean } | undefined;
}

export const DELIVERIES_COUNTED_MAX = 0xffff;

/** What one consumer, or one connection's receives, has done with a queue's messages since it began. */
export interface CountedConsumer extends NamedConsumer {
  /** Its number in the queue. */
  readonly holder: number;
  readonly delivered: number;
  readonly acknowledged: number;
  readonly returned: number;
  /** Its leases without a deadline that an operator has moved or discarded since its last delivery. */
  readonly taken: number;
  /** The highest sequence that it has acknowledged; 0 = none. */
  readonly highestAcknowledged: number;
}

/** The leases without a deadline that one receiver holds. */
export interface Holding {
  readonly holder: number;
  readonly count: number;
  /** The message with the lowest sequence. */
  readonly first: SampledMessage;
  /** The message with the highest sequence. */
  readonly last: SampledMessage;
  /** How many of them come after everything that the receiver has acknowledged. It has worked past the others. */
  readonly unpassed: number;
}

/** The message that the others of an ordered group wait for. It is in flight, waits for a retry, or is the next one of a locked group. */
export interface GroupHead {
  readonly message: SampledMessage;
  readonly waiting: number;
  readonly lockEndsAt: number | undefined;
}

/** One queue at one moment. Its methods read the live queue, so they must not be used after an `await`. */
export interface QueueSample {
  readonly channel: ChannelName;
  readonly settings: QueueSettings;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  /** The ready messages that count against the length limits, and their bodies. */
  readonly limited: { readonly ready: number; readonly readyBytes: number };
  /** These counters start with the process or the leadership. */
  readonly delivered: number;
  readonly acknowledged: number;
  readonly deadLettered: number;
  readonly returned: number;
  /** A copy, which later drops do not change. Undefined until the first drop. */
  readonly dropped: ReadonlyMap<DropReason, number> | undefined;
  /** The last message that a length limit has kept out. Each refusal makes a new object. */
  readonly lastRefusal: { readonly sender: string; readonly bytes: number } | undefined;
  /** A consumer is registered, a receive waits, or a lock is held or waited for. */
  readonly hasReceivers: boolean;
  readonly lastReceiveAt: number;
  readonly holdings: readonly Holding[];
  /** Leaves out first deliveries that have a deadline. The oldest come first. */
  readonly groupHeads: readonly GroupHead[];
  /** Of the messages that are in flight, wait for a retry or are next. */
  readonly mostDelivered: SampledMessage | undefined;
  /** How many of those have come back at least once. */
  readonly repeated: number;
  /** Whether the length limits would admit a message with a body of this size. */
  hasRoomFor(bytes: number): boolean;
  /** The counts are live, so copy what must be compared later. */
  consumers(): Iterable<CountedConsumer>;
  /** The consumers that have no credit, and have had no delivery since an operator took one of theirs. */
  consumersWithTakenLeases(): readonly CountedConsumer[];
  /** Undefined for a receiver that the queue has forgotten, or that got its leases from an earlier leader. */
  countsOf(holder: number): CountedConsumer | undefined;
  /** Undefined if the message has left the queue. */
  find(mark: MessageMark): SampledMessage | undefined;
  /** Who holds the message, or its group's lock. Undefined if the queue does not know. */
  holderOf(message: SampledMessage): NamedConsumer | undefined;
  /** The message's id and group as clients see them. A message that is only on disk has no id here. */
  namesOf(message: SampledMessage): {
    readonly messageId: string | undefined;
    readonly group: string | undefined;
  };
  /** As clients see it. Undefined for a message that is only on disk. */
  attributeOf(message: SampledMessage, name: string): string | undefined;
  /** See `QueueActivity.oldestEnqueuedAt`. */
  oldestEnqueuedAt(): number;
}

/** A client's subscription to a log, at one moment. */
export interface SubscriberSample extends NamedConsumer {
  /** The same in every sample of this subscription. */
  readonly identity: object;
  /** The sequence that it reads next. */
  readonly nextSequence: number;
  /** A running total of the events that the retention has dropped before it read them. */
  readonly missed: number;
}
