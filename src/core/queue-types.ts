import type { Drop } from './drop-reasons.ts';
import type { ChannelName } from './channel-name.ts';
import type { BrokerError } from './errors.ts';
import type { GroupLock } from './lock-types.ts';
import type { GroupKeySettings, StoredMessage } from './message.ts';
import type { ConsumerConnection } from './waiting-types.ts';
import type { Numbered } from './call-types.ts';
import type { Nack } from './lease-ends.ts';

/** Why a message was dead-lettered. */
export type DeadLetterReason = 'max-receives' | 'expired' | 'rejected' | 'overflow';

/** A channel, or a route that a connector resolves for each dead letter (see `DeadLetterRouter`). */
export type DeadLetterTarget = { readonly channel: ChannelName } | { readonly route: string };

export interface DeadLetterSettings {
  readonly target: DeadLetterTarget;
  /** The delivery limit, unless the message has its own. Absent: no limit. */
  readonly maxReceiveCount?: number | undefined;
  /** The deliveries that messages have had when their queue gets a limit do not count towards it. */
  readonly ignoresEarlierDeliveries?: boolean | undefined;
  /** Which reasons are dead-lettered; others are dropped. */
  readonly reasons: readonly DeadLetterReason[];
  /**
   * Messages of an ordered group that reached their delivery limit are dead-lettered in order: once their
   * whole batch is requeued, or else at the next dispatch. With a channel as the target, SQS's other rules
   * apply too: a dead letter's `attempt` and `firstReceivedAt` continue there, and a `late` acknowledgement still removes it. Such a
   * target is never created: while it is missing, messages stay and are delivered beyond their limit.
   */
  readonly inOrder?: boolean;
  /**
   * For a route: a dead letter stays in its queue, hidden from consumers, until the route names a target and every target has room.
   * Without it, a dead letter is dropped when the route names no target or the target refuses it.
   */
  readonly atLeastOnce?: boolean | undefined;
}

/** How long a message waits for redelivery after it was released or its lease expired. */
export interface BackoffSettings {
  /** The delay after the first delivery. It doubles after each further one, up to `maxMs`. */
  readonly minMs: number;
  readonly maxMs: number;
}

/**
 * An order of dispatch in place of `maxPriority`. Requeued messages come first, in the order of their return, and before the queue is trimmed
 * to its length limit. One that is requeued at the tail has the normal priority from then on.
 */
export interface OrderingSettings {
  /** Priorities are clamped to this range, which ends at 31 at the most. */
  readonly lowest: number;
  readonly highest: number;
  /** The priority of a message that has none. */
  readonly normal: number;
  /** After this many turns, the oldest message has one, whether its priority is normal or the highest. Absent: priorities are strict. */
  readonly priorityTurns?: number;
  /**
   * A message with a `dueAt` is treated as a requeued one with a delay, and both belong to the queue while they wait: their TTL runs, and they
   * count against its length limits. Only ready messages are dropped to make room.
   */
  readonly countsDelayed?: true;
}

/** Settings of a queue channel. All have defaults (`DEFAULT_QUEUE_SETTINGS`). */
export interface QueueSettings {
  /** False: queue and messages live in memory only and are gone after a restart. */
  readonly durable: boolean;
  /** The highest priority; 0 = no priorities. Higher message priorities are capped to it. */
  readonly maxPriority: number;
  readonly ordering?: OrderingSettings | undefined;
  /** Limits on ready messages and on their body bytes; 0 = unlimited, `NOTHING` = zero. */
  readonly maxLength: number;
  readonly maxLengthBytes: number;
  readonly overflow: 'drop-head' | 'reject' | 'reject-dead-letter';
  /** Caps each message's `expirationMs`; 0 = no TTL, `NOTHING` = zero. Expiry follows `deadLetter`. */
  readonly messageTtlMs: number;
  /**
   * Where a ready message can expire: as the next of its queue or group, or as the first of its priority. Until then it counts as ready, but
   * is never delivered. Absent, or with a `groupKey`: anywhere.
   */
  readonly expiry?: 'front' | 'priority-front' | undefined;
  /** The topic of the same name, if the queue was made for sends that reached none of its subscribers. The core only stores this. */
  readonly standsInFor?: { readonly kind: string; readonly id: string };
  /** The user whose private queue it is. Others' rights to it allow only sending. */
  readonly owner?: string;
  /** It holds a connector's pending work for many users. Where users are isolated, only operators may read its messages. */
  readonly isInternal?: true;
  /** Unconsumed messages older than this are dropped, never dead-lettered; 0 = kept. */
  readonly retentionMs: number;
  /** Longest delay in an ordered group, from enqueue time, also for waiting messages. Absent: no limit. */
  readonly orderedDelayMsMax?: number;
  /** Unix ms. Undelivered messages of ordered groups that were enqueued until then wait the whole of `orderedDelayMsMax`. */
  readonly orderedDelayRaisedAt?: number;
  readonly deadLetter: DeadLetterSettings | undefined;
  /** Where an expired lease requeues its message. `origin` and ordered groups keep the old position. */
  readonly expiredLeaseTo: 'tail' | 'origin';
  /**
   * Where a message goes when the delay of its send ends. At the tail it gets a new sequence. Absent: `origin` in an ordered group
   * that its sender has named, and otherwise `tail`.
   */
  readonly dueTo?: 'tail' | 'origin' | undefined;
  /** Absent: no backoff. It applies only to a delivery that counts, and not to a nack with its own delay. */
  readonly backoff: BackoffSettings | undefined;
  /** How long a repeated `dedupId` returns the first result; 0 = ids are ignored. */
  readonly dedupWindowMs: number;
  /**
   * Group separators: with `.g.`, channel `{name}.g.x` is a message group of this queue. A group is created
   * by its first message and removed when empty.
   */
  readonly subChannelMarks: readonly string[];
  /**
   * `ordered`: each group has at most one batch in flight. `fair`: there is no such limit, but a noisy group,
   * which has a large share of the messages in flight, is served last.
   */
  readonly subChannels: 'ordered' | 'fair';
  /**
   * In place of `subChannelMarks`: each message's content names its group, so a change also applies to the messages that wait. A group gives
   * one message at a time, length limits count all groups together, and priorities have no effect. It needs the feature `GROUP_KEYS`.
   */
  readonly groupKey?: GroupKeySettings | undefined;
  /** Unix ms when an operator paused its deliveries. Until this is removed, only a move takes messages from the queue. */
  readonly pausedAt?: number | undefined;
}

export const DEFAULT_QUEUE_SETTINGS: QueueSettings = {
  durable: true,
  maxPriority: 0,
  maxLength: 0,
  maxLengthBytes: 0,
  overflow: 'drop-head',
  messageTtlMs: 0,
  retentionMs: 0,
  deadLetter: undefined,
  expiredLeaseTo: 'tail',
  backoff: undefined,
  dedupWindowMs: 0,
  subChannelMarks: [],
  subChannels: 'ordered',
};

/** The right to settle one delivery: plain data, valid through every node and across restarts. */
export interface LeaseToken {
  /** The queue or message group that delivered the message, never an alias. */
  readonly channel: ChannelName;
  readonly sequence: number;
  /** The number of this delivery, from 1. Uncounted deliveries are numbered too. */
  readonly attempt: number;
}

/** A dispatched message. It is also its own lease token. */
export interface Delivery extends LeaseToken {
  readonly message: StoredMessage;
  /** Unix ms when this copy entered the queue. */
  readonly enqueuedAt: number;
  /** Deliveries so far, this one included. */
  readonly receiveCount: number;
  readonly redelivered: boolean;
  readonly firstReceivedAt: number;
  /** Unix ms; 0 = never. */
  readonly expiresAt: number;
  /** Unix ms until which the message was delayed; 0 = not delayed. */
  readonly delayedTo: number;
  /** Channel it was dead-lettered or moved from; '' = none. */
  readonly reRoutedFrom: string;
  /** The message's own delivery limit; 0 = none. */
  readonly maxReceiveCount: number;
  /** Unix ms the lease ends; 0 = lives until settled; undefined = no lease, already removed. */
  readonly leaseEndsAt: number | undefined;
}

export interface SendResult {
  readonly ok: true;
  /** The real channel, with aliases resolved. */
  readonly channel: ChannelName;
  readonly id: string;
  readonly sequence: number;
  /** Unix ms. */
  readonly enqueuedAt: number;
  /** Unix ms; 0 = never / not delayed. */
  readonly expiresAt: number;
  readonly delayedTo: number;
  /** True if the id was in the dedup window. Nothing was stored, and the fields are the first send's. */
  readonly duplicate: boolean;
}

export interface SendRefusal {
  readonly ok: false;
  readonly error: BrokerError;
}

/** The outcome of one message, at the same index as in its batch. */
export type SendOutcome = SendResult | SendRefusal;

export interface Ack extends LeaseToken {
  /** What the removal means, for traces. It crosses nodes only in a `queue-transfer`. */
  readonly report?: SettleReport | undefined;
}

/** A resource alarm. `disk`: the journal is full, failing or too slow. `memory`: use is over the limit. */
export type ResourceAlarm = 'disk' | 'memory';

/** `auto` removes messages on dispatch. A lease lasts `leaseMs`; 0 = until settled, or until its holder's node stops. */
export type DispatchMode = { readonly kind: 'auto' } | { readonly kind: 'lease'; readonly leaseMs: number };

/** Who takes deliveries, as message events name it. */
export interface Receiver {
  readonly consumer?: string | undefined;
  readonly connection?: ConsumerConnection | undefined;
  /**
   * A lease is not yet a delivery, because the broker itself takes the message to push, transform or move it. The core reports neither
   * the lease nor its uncounted release.
   */
  readonly isIntermediary?: boolean | undefined;
}

/**
 * Chooses the messages that a receiver gets. The others stay in their places. Pass the same function in each request, because the
 * search resumes where it stopped. It has no effect with a group lock, and a queue on another node refuses it with `precondition`.
 */
export type MessageSelector = (message: PeekedMessage) => boolean;

export interface ReceiveRequest extends Receiver {
  /** The receiver moves messages to another queue, so it also takes messages that have reached their delivery limit. */
  readonly isMove?: boolean | undefined;
  readonly selector?: MessageSelector | undefined;
  /** A queue. Its message groups are included and served round-robin. */
  readonly channel: ChannelName;
  readonly max: number;
  /** Limit on the total size. The first message is always allowed. Absent: no limit. */
  readonly maxBytes?: number;
  /** Longest wait for a message to become ready; 0 = answer at once. */
  readonly waitMs: number;
  readonly dispatchMode: DispatchMode;
  /** Most messages of one group in one answer. Absent: no separate limit. */
  readonly perSubChannelMax?: number;
  /**
   * Each ready ordered group gives one batch, an equal share of `max`, whatever `perSubChannelMax` says. A message that is released
   * or whose lease ends takes the later messages of its batch back with it, and that delivery does not count for them.
   */
  readonly groupBatches?: boolean;
  /** Receives from the locked group alone. A lease then lasts as long as the lock, whatever `leaseMs` says. */
  readonly lock?: GroupLock | undefined;
  /** Limit on the queue's messages in flight. At the limit, the receive waits. Absent: no limit. */
  readonly inFlightMax?: number;
  readonly createMissing?: boolean;
  /** Aborting resolves the receive with [], and puts picked messages back without counting a delivery. */
  readonly signal?: AbortSignal | undefined;
}

/** Describes a consumer to operators. A consumer that cancels and consumes again passes the same object. */
export interface ConsumerProfile {
  /** The most unacknowledged messages that it accepts; 0 or `Infinity` = no limit. */
  readonly prefetch: number;
  /** The deliveries that count against its prefetch. They include those whose messages an operator has moved or discarded. */
  readonly unacknowledged?: () => number;
  /** Why it takes no messages at the moment, and until when. A consumer that cancels during a pause counts as paused until this ends. */
  readonly pause?: () => { readonly reason: string; readonly until?: number } | undefined;
  /** For a message that the consumer has taken and set aside: the paused destination for which the message is kept. */
  readonly heldFor?:
    | ((sequence: number) => { readonly consumer: string; readonly reason: string } | undefined)
    | undefined;
}

export interface ConsumeRequest extends Receiver {
  /** In place of `selector`, with several partitions: the text from which the queue's leader compiles one. */
  readonly selectorSource?: string | undefined;
  readonly selector?: MessageSelector | undefined;
  /** Absent: its prefetch is `credit`. */
  readonly profile?: ConsumerProfile | undefined;
  readonly channel: ChannelName;
  readonly dispatchMode: DispatchMode;
  /** Initial credit in messages. `grant` adds more. */
  readonly credit: number;
  /** Initial credit in body bytes. One larger message is allowed while any is left. Absent: no limit. */
  readonly creditBytes?: number;
  /**
   * For a connector that grants its client's credit in steps: how many messages the client wants beyond the credit granted so far. With it,
   * `creditBytes` is a window too, and not the client's own limit. The queue drops nothing that the client would take meanwhile.
   */
  readonly pendingCredit?: (() => number) | undefined;
  /** For a consumer on another node that takes no leases: its node acknowledges each delivery as soon as it arrives. */
  readonly isAckedOnArrival?: boolean | undefined;
  /** Consumers of higher priority are served first while they have credit. Default 0. */
  readonly priority?: number;
  /** Fails with `forbidden` if the queue has consumers, and locks others out while it exists. */
  readonly exclusive?: boolean;
  /** Single active consumer: the first to set this is served, and then the oldest of highest priority. */
  readonly single?: boolean;
  /**
   * With `single`: this consumer replaces an active consumer of lower priority. The active consumer gets no more messages,
   * and is replaced once it has settled those that it holds. Among successors of equal priority, the consumer with the most
   * credit wins.
   */
  readonly takesOver?: boolean | undefined;
  /**
   * The consumer loses its place in the rotation as soon as it has no credit. By default, it loses its place only if its
   * turn comes while it has no credit.
   */
  readonly rejoinsLast?: boolean | undefined;
  readonly perSubChannelMax?: number;
  /** As in `ReceiveRequest`. The groups share the credit. */
  readonly groupBatches?: boolean;
  /** Accepts early dispatch (see `SendOptions.early`). All consumers of the queue must set it. */
  readonly early?: boolean;
  /**
   * Gets at least one delivery. It runs in the broker's tick, so it must be fast and must not throw. Only the cluster reads `entry`: see
   * `EarlyEntry`.
   */
  readonly onDeliveries: (deliveries: readonly Delivery[], entry?: Uint8Array) => void;
  /**
   * Called in a cluster when the consumer has lost its leader or its link. Other calls can overtake its new registration
   * until `sent` resolves. `sent` never rejects.
   */
  readonly onReattach?: (sent: Promise<void>) => void;
  /**
   * Set by the cluster, where a requeue takes time. Called at `cancel` if the consumer is served before all others and holds messages. The
   * queue dispatches nothing until the promise settles, which it must do when the messages that the consumer requeues have arrived.
   */
  readonly whenReturned?: (() => Promise<unknown> | undefined) | undefined;
  /** Called when the queue is deleted. No deliveries follow. */
  readonly onCancel: (reason: BrokerError) => void;
}

export interface Consumer {
  /** False while another consumer is the active one; see `single`. */
  readonly active: boolean;
  /** True while messages that were picked for it are read from the disk. Absent for a queue on another node. */
  readonly isLoading?: boolean | undefined;
  /**
   * Adds credit, typically after the consumer has settled or written out its deliveries. A negative number of messages takes credit back,
   * but deliveries that are on their way from another node still arrive.
   */
  grant(messages: number, bytes?: number): void;
  /**
   * Stops dispatch at once. Existing leases stay valid. What the caller requeues in the same tick, and what was on its way to the consumer,
   * reaches a successor before any later message. Idempotent.
   */
  cancel(): void;
}

/** What to do with a set of deliveries. */
export type Settlement =
  | { readonly kind: 'ack' }
  | Nack
  /** Dead-letter with reason `rejected`, or drop if the queue has no target for that reason. */
  | { readonly kind: 'reject' }
  /** The lease ends `leaseMs` from now. */
  | { readonly kind: 'extend'; readonly leaseMs: number }
  /**
   * Move to another queue atomically. The receive count starts again. `priorities` has the messages' own, by sequence. Without one, a
   * message keeps the priority that it had in its queue.
   */
  | {
      readonly kind: 'move';
      readonly channel: ChannelName;
      readonly priorities?: Readonly<Record<number, number>>;
    };

/** What a settlement means, where that is more than its kind says. It goes into the settlement's message events. */
export type SettleReport = SettleDetails & (Removal | { readonly event?: undefined });

/** Replaces `acked`, for a message that is removed without having been consumed. */
export type Removal =
  | { readonly event: 'filtered' | 'moved' | 'dead-lettered' }
  | ({ readonly event: 'dropped' } & Drop);

interface SettleDetails {
  readonly reason?: string | undefined;
  /** See `MessageEvent.mentions`. */
  readonly mentions?: readonly string[] | undefined;
  readonly target?: ChannelName | undefined;
  readonly targetKind?: 'log' | undefined;
  /** For messages that were published to `target` as new ones: their ids there, by their sequence here. */
  readonly copyIds?: Readonly<Record<number, string>> | undefined;
  readonly client?: string | undefined;
}

export interface SettleRequest extends Numbered {
  readonly report?: SettleReport | undefined;
  readonly tokens: readonly LeaseToken[];
  readonly settlement: Settlement;
  /**
   * Wait until the settlement is on disk. By default the answer comes once it is applied in memory and queued
   * for the next commit. A durable `ack` also blocks the ordered groups of its messages until then.
   */
  readonly durable?: boolean;
  /**
   * With `ack`: also removes a message that went back to the tail of its queue and is not in flight, or that was dead-lettered
   * within this partition (see `DeadLetterSettings.inOrder`) and not delivered since. With `nack` or `extend`: applies to the
   * current lease of a message that went back to the tail and was delivered again. A restart forgets these messages.
   */
  readonly late?: boolean;
  /**
   * For deliveries that were taken with `groupBatches`. An `ack` that overtakes an earlier message of its batch either waits for that
   * message (`wait`), or is refused and keeps its lease (`refuse`).
   */
  readonly inOrder?: 'wait' | 'refuse' | undefined;
  /** Asks for `SettleResult.replayed`. It does not cross nodes. */
  readonly findsReplayed?: boolean;
}

export interface SettleResult {
  /** Indexes of the tokens that were refused and changed nothing. Usually empty. */
  readonly refused: readonly number[];
  /** For a durable `ack`: those of `refused` whose message is still in its ordered group. Absent: none. */
  readonly kept?: readonly number[];
  /** Those of `refused` that are known to have been acknowledged before this process or leader took over. */
  readonly replayed?: readonly number[];
}

/** A snapshot of a message from `peek`, which takes no lease and counts no delivery. */
export interface PeekedMessage {
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly message: StoredMessage;
  readonly enqueuedAt: number;
  readonly receiveCount: number;
  readonly expiresAt: number;
  readonly delayedTo: number;
  readonly reRoutedFrom: string;
  readonly maxReceiveCount: number;
  /** As in `Delivery`. Absent when the queue is on another node. */
  readonly attempt?: number;
  readonly firstReceivedAt?: number;
}

export interface PeekOptions {
  /** Default: `ready`. */
  readonly state?: 'ready' | 'delayed' | 'in-flight';
  /** No message is added once the result has this many bytes. */
  readonly maxBytes?: number;
}

export interface PurgeScope {
  /** Who purges, for message events. */
  readonly client?: string | undefined;
  readonly ready: boolean;
  readonly delayed: boolean;
  /** Without `delayed`: also the messages that were requeued with a delay. They count as delayed in the result. */
  readonly retries?: boolean | undefined;
  readonly inFlight: boolean;
}

export interface PurgeResult {
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
}
