import type { ChannelName } from '../../channel-name.ts';
import type { DeadLetterCopy, Routing } from '../../dead-letter-types.ts';
import type { AppendResult } from '../../log-types.ts';
import type { MessagePolicy, OutgoingMessage, Provenance } from '../../message.ts';
import type { EnqueueRecord } from '../../records/records.ts';
import type { Queue } from '../state/queue.ts';
import type { AdmittedBatch } from './admitted-batch.ts';
import type { Form } from './forms.ts';
import type { Acceptance } from './acceptance.ts';
import type { QueueSettings, SendOutcome } from '../../queue-types.ts';

/** The target of an outbox message, and the outbox that it waits in. */
export interface Address {
  readonly outbox: Queue;
  /** The target's real name, never an alias. */
  readonly to: ChannelName;
  readonly toLog?: true | undefined;
  /** Binds the message to this incarnation of the channel. Absent: any channel of that name takes it. */
  readonly incarnation?: string | undefined;
  /** Create the queue if no partition has it. */
  readonly createMissing?: true | undefined;
}

/** How a message from another queue or partition is to be enqueued, before the target queue's settings are applied. */
export interface Handling {
  readonly priority?: number | undefined;
  readonly policy?: MessagePolicy | undefined;
  readonly dedupId?: string | undefined;
  /** Unix ms. An expiry time carried over from another queue. */
  readonly expiresAt?: number | undefined;
  readonly reRoutedFrom?: string | undefined;
  /** See `addEarlierDeliveries`. */
  readonly deliveries?: number | undefined;
  /** Unix ms. The times that a dead letter keeps. */
  readonly enqueuedAt?: number | undefined;
  readonly firstReceivedAt?: number | undefined;
  /** A full queue may reject it, like a sent message. Moves and copies are otherwise never rejected. */
  readonly refusable?: true | undefined;
  readonly provenance?: Provenance | undefined;
  /** Makes a dead letter take its route again if its target is gone. */
  readonly routing?: Routing | undefined;
}

/** A message of a send that was accepted into an outbox. */
export interface OutboxAcceptance extends Acceptance {
  /** Its enqueue record in the outbox, for the main entry. */
  enter(now: number): EnqueueRecord;
}

/** A batch of events, some of which are for logs in other partitions. */
export interface PartedEvents {
  readonly here: readonly OutgoingMessage[];
  /** Writes the remote events to outboxes in the main entry, and merges their results into `results`. */
  write(
    outboxMessages: { readonly slots: number[]; readonly queues: Queue[] },
    results: AppendResult[],
  ): void;
}

/**
 * How queues and logs reach the outboxes for peer partitions. An outbox message is stored, shared and moved
 * like any other. Names may be aliases. An undefined address means that the channel is local.
 */
export interface OutboxPort {
  /** The settings of a queue in any partition. */
  settingsOf(queue: ChannelName): QueueSettings | undefined;
  hasLog(name: ChannelName): boolean;
  /** Whether a deletion may already have found the channel empty, so that a new message would be deleted with it. */
  isBeingDeleted(name: ChannelName): boolean;
  /** See `PeerPartitions.isStale`. */
  isStale(): boolean;
  /** Throws `precondition` when one of them is in another partition. */
  requireHere(queue: ChannelName, log: ChannelName | undefined): void;
  /** Sets the outcomes of messages for other partitions. Throws `unavailable` if an outbox is full. */
  sortMessages(messages: readonly OutgoingMessage[], outcomes: SendOutcome[], admitted: AdmittedBatch): void;
  isRemote(outcome: Acceptance): outcome is OutboxAcceptance;
  /** Undefined if all events are local. Throws `unavailable` if an outbox is full. */
  sortEvents(events: readonly OutgoingMessage[], form: Form): PartedEvents | undefined;
  /** The address for a moved message. A missing queue throws `not-found` unless the form creates it. */
  forMove(queue: ChannelName, form: Pick<Form, 'missingTarget'>): Address | undefined;
  /** The address for a message that is moved to a queue that `isBeingDeleted`. It waits for the outcome, and creates the queue if that is gone. */
  afterDeletion(queue: ChannelName): Address | undefined;
  /** The address for a route's copy. One for a channel that `isBeingDeleted` waits in an outbox for the outcome. */
  forDeadLetter(copy: DeadLetterCopy): Address | undefined;
  /** The address for fan-out copies. Throws `unavailable` if the outbox is full. */
  forCopies(queue: ChannelName, form: Form): Address | undefined;
  /** The address of a message group, in the same outbox. Throws `invalid-argument`. */
  within(address: Address, channel: ChannelName): Address;
  /** The enqueue record of an outbox message, for the main entry. `at` is its enqueue time. */
  enter(address: Address, handling: Handling, at: number): EnqueueRecord;
  /** Like `enter`, for the deferred batch. */
  enterDeferred(address: Address, handling: Handling, at: number): EnqueueRecord;
  /** Reports that this outbox holds a message whose write failed and is being retried. */
  doubt(outbox: Queue): void;
}
