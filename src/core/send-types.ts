// The options of `Broker.send`. Each form is a row of `FORM_RULES`, which says which checks apply to it (ADR-0099).
import type { Numbered } from './call-types.ts';
import type { ChannelName } from './channel-name.ts';
import type { OutgoingMessage } from './message.ts';
import type { Ack } from './queue-types.ts';

export type SendOptions = NewMessages | SharedBatch | Move | Transaction | QueueTransfer | LogTransfer;

interface Batch extends Numbered {
  /** Create missing queues with default settings instead of rejecting their messages. */
  readonly createMissing?: boolean;
  /** If one message is rejected, all are, and nothing is stored or removed. */
  readonly allOrNothing?: boolean;
  /**
   * Events to append to logs atomically with the send. They are left out if the whole batch is rejected. If a
   * log is missing, the send rejects with `not-found` and nothing is stored.
   */
  readonly append?: readonly OutgoingMessage[] | undefined;
  /**
   * Keeps a batch for several partitions in one entry, as `allOrNothing`, `append` and a source do, instead of
   * one per partition. The entry goes to the partition of the source, else the events, else the first message.
   * Remote messages go to its outbox; their outcomes have sequence 0 and confirm only that the queue exists.
   */
  readonly together?: boolean;
  /**
   * For a batch in one entry, whose sender relies on what only the partition's leader knows. In a cluster, it
   * rejects with `unavailable` instead of being forwarded to another leader.
   */
  readonly onlyAsLeader?: boolean;
  /** Makes the batch a part of a fan-out that `Broker.admit` has admitted. Only the kit's `storeFanOut` sets it. */
  readonly partOf?: AdmittedFanOut | undefined;
}

/** The fields that only some forms have. */
interface Absent {
  readonly acks?: undefined;
  readonly positions?: undefined;
  readonly mayDrop?: undefined;
  readonly early?: undefined;
}

/** Messages that replace nothing in this broker. */
export interface NewMessages extends Batch, Omit<Absent, 'early'> {
  /**
   * - `send`: a client's send.
   * - `independent-sends`: a full storage quota refuses only the messages that reach it.
   * - `checked-send`: its sender has asked `StorageQuotas` about each publish.
   * - `leaving-send`: a `checked-send` of a node that is leaving its cluster, and cannot wait for a resource alarm to end.
   * - `shovel`: its sender removes the source afterwards, and does not name it.
   */
  readonly form: 'send' | 'independent-sends' | 'checked-send' | 'leaving-send' | 'shovel';
  /**
   * Lets waiting consumers that also set `early` get the messages before they are durable and the send
   * resolves. A crash can then lose a delivered message. A disk error cannot, because the write is retried.
   * With `call`, it applies only to a single message: see `EarlyEntry`.
   */
  readonly early?: boolean;
}

interface WithAcks extends Batch, Omit<Absent, 'acks' | 'mayDrop'> {
  /**
   * The deliveries that the send removes in the same journal entry. If a lease has ended, it rejects with `lease-lost` and stores nothing,
   * so it is safe to repeat. They stay in flight if the batch is rejected or its write fails. Do not settle them in another way meanwhile.
   */
  readonly acks: readonly Ack[];
}

/**
 * The writes of many publishers, whose sender has asked `StorageQuotas` and `memoryRefusal` about each. A queue that holds too much memory
 * does not fail it: one that is not durable refuses its own messages, as a full queue does. The batch does not count as a flood either, so
 * send one at a time. Only the leader of its queues may send it.
 */
export interface SharedBatch extends WithAcks {
  /** `shared-move`: every write of the batch frees stored messages. */
  readonly form: 'shared-send' | 'shared-move';
  readonly mayDrop?: undefined;
}

/** Replaces deliveries by their copies. */
export interface Move extends WithAcks {
  /**
   * - `move`: a queue at its length limit does what it does for a client.
   * - `due`: the same, for confirmed messages that cannot wait for a storage quota.
   * - `delay-ended`: like `due`, but a full queue takes a copy beyond its limit unless it can dead-letter it. Only for a worker.
   */
  readonly form: 'move' | 'due' | 'delay-ended';
  readonly allOrNothing: boolean;
  /** True for a worker. It must lead the source, where a target's refusal can still reach it. A client's move may come from any node. */
  readonly onlyAsLeader: boolean;
  readonly mayDrop?: undefined;
}

/**
 * A client's transaction, whose sender has asked `StorageQuotas` about each publish. On a single node, a lease ends only when its message
 * is removed, so the acknowledgement of such a message is ignored there.
 */
export interface Transaction extends WithAcks {
  readonly form: 'transaction';
  readonly allOrNothing: true;
  readonly mayDrop?: undefined;
}

/**
 * A move that loses nothing: it rejects with `no-room` if a queue would refuse a message or drop one for it. Its source is in one
 * partition. Its sender checks the rules of batch logs, and the room in other partitions' queues (`roomIn`).
 */
interface Transfer {
  readonly allOrNothing: boolean;
  /** The queues that may drop their oldest messages for it, by their real names. */
  readonly mayDrop: readonly ChannelName[];
}

export interface QueueTransfer extends Omit<WithAcks, 'allOrNothing'>, Transfer {
  readonly form: 'queue-transfer';
}

export interface LogTransfer extends Omit<Batch, 'allOrNothing'>, Pick<Absent, 'acks' | 'early'>, Transfer {
  readonly form: 'log-transfer';
  /** If one of them has moved, the send rejects with `lease-lost` and stores nothing. */
  readonly positions: readonly PositionMove[];
}

/** Advances a log's durable position, which must still be before the sequence `first`, past the sequence `last`. */
export interface PositionMove {
  readonly channel: ChannelName;
  readonly durable: string;
  readonly first: number;
  readonly last: number;
}

/** All that a send of several journal entries will store. */
export interface AdmitRequest {
  /** The form, and the options of the same names, that the send would have if it were one entry. */
  readonly form: SendOptions['form'];
  readonly allOrNothing: boolean;
  readonly mayDrop: readonly ChannelName[];
  /** A missing queue refuses the whole fan-out. */
  readonly needsAllQueues: boolean;
  /** The queue of its acks. */
  readonly source: ChannelName | undefined;
  /** See `AdmittedFanOut`. */
  readonly via: AdmittedFanOut['via'];
  readonly queues: readonly QueueTarget[];
  readonly logs: readonly LogTarget[];
  readonly largestMessageBytes: number;
  readonly largestPartBytes: number;
}

export interface QueueTarget {
  /** A queue, and not one of its message groups. */
  readonly channel: ChannelName;
  readonly messages: number;
  readonly bodyBytes: number;
}

export interface LogTarget {
  readonly channel: ChannelName;
  /** The subscribed queues whose filters take none of the events. */
  readonly unreached: readonly ChannelName[];
}

declare const admitted: unique symbol;

/**
 * The proof that a fan-out was admitted as a whole. No quota, flood or large holder of memory refuses its parts, and no route's backlog.
 * A part may still have to wait, with `not-admitted`: for an alarm's reserve, a slow journal or a full outbox.
 */
export interface AdmittedFanOut {
  readonly [admitted]: true;
  /** Every queue had room for all its copies, so no length limit refuses one. */
  readonly hasRoom: boolean;
  /** All parts go to the partition of this channel, which keeps their order. Undefined: each message goes to its own. */
  readonly via: { readonly kind: 'queue' | 'log'; readonly channel: ChannelName } | undefined;
}

/** For the implementations of `Broker.admit`, once every check has passed. */
export function admittedFanOut({ form, allOrNothing, via }: AdmitRequest): AdmittedFanOut {
  const hasRoom = allOrNothing || form === 'queue-transfer' || form === 'log-transfer';
  return { hasRoom, via } as AdmittedFanOut;
}

/** The channel whose partition writes a send that is one entry. Undefined for a send of nothing. */
export function writerOf(
  first: { readonly channel: ChannelName } | undefined,
  options: SendOptions,
): AdmittedFanOut['via'] {
  // A shared batch stays with its queues, which its sender leads.
  const queue = options.acks?.[0] ?? (isSharedBatch(options) ? first : undefined);
  const log = options.positions?.[0] ?? options.append?.[0];
  if (queue === undefined && log !== undefined) return { kind: 'log', channel: log.channel };
  const channel = (queue ?? first)?.channel;
  return channel === undefined ? undefined : { kind: 'queue', channel };
}

export function isTransfer(options: SendOptions): options is QueueTransfer | LogTransfer {
  return options.form === 'queue-transfer' || options.form === 'log-transfer';
}

export function isSharedBatch(options: SendOptions): options is SharedBatch {
  return options.form === 'shared-send' || options.form === 'shared-move';
}
