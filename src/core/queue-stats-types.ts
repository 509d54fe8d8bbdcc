import type { ChannelName } from './channel-name.ts';
import type { QueueSettings } from './queue-types.ts';

/** Exact stats of one queue, including its message groups. Counters start with the process. */
export interface QueueStats {
  readonly channel: ChannelName;
  readonly settings: QueueSettings;
  readonly ready: number;
  readonly delayed: number;
  /** Includes the messages that are being read from the disk for a delivery or a move. */
  readonly inFlight: number;
  /** Bytes of all stored messages. */
  readonly bytes: number;
  /** Bytes of the stored messages' bodies alone. Absent for another node's queue until its first `refresh`. */
  readonly bodyBytes?: number | undefined;
  /** Bytes of the ready messages' bodies. Absent where `bodyBytes` is absent, and for a queue with named message groups. */
  readonly readyBodyBytes?: number | undefined;
  readonly subChannels: number;
  readonly consumers: number;
  readonly waiters: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly sent: number;
  /** The dead letters and moved messages that it has received and `sent` does not count. Absent: none. */
  readonly movedIn?: number | undefined;
  readonly delivered: number;
  readonly acknowledged: number;
  /**
   * The deliveries that have come back: by a nack, the end of a lease or a closed connection. Absent: unknown, because the queue's leader
   * is a node of 0.8.0 or has not answered yet.
   */
  readonly returned?: number | undefined;
  readonly expired: number;
  readonly deadLettered: number;
  /** With ordered groups by `groupKey`: dispatch has found that each ready message waits for an earlier one of its group. */
  readonly isBlocked?: true | undefined;
  /** How many of `delayed` are parked. Absent: none. */
  readonly parked?: number | undefined;
  /** How many of `delayed` are dead letters that wait for their target. Absent: none. */
  readonly heldDeadLetters?: number | undefined;
  /**
   * What counts against its length limits for a sender that must cause no drop. A queue that drops its oldest messages counts every state,
   * because each message may become ready. Absent without a limit, and where `bodyBytes` is.
   */
  readonly load?: QueueLoad | undefined;
  /** Present when it was asked for. */
  readonly activity?: QueueActivity | undefined;
}

export interface RefreshOptions {
  /**
   * If false, a refresh gives up sooner than other calls do on a partition that has no leader. A list of channels needs
   * that.
   */
  readonly waitsForLeader: boolean;
  /** For the path of a send or a delivery: it does not wait for this node's writes. */
  readonly skipsWrites?: boolean;
}

export interface QueueLoad {
  readonly messages: number;
  /** Of their bodies. */
  readonly bytes: number;
}

/** The part of a queue's stats that takes more than reading counters. */
export interface QueueActivity {
  /** Unix ms when the oldest ready or in-flight message was enqueued; 0 = none. An estimate beyond 1,000 groups or leases. */
  readonly oldestEnqueuedAt: number;
  /** Unix ms since which it has always had a ready message, at the earliest the start; 0 = it has none. */
  readonly readySince: number;
  /** Unix ms when the last receive began; 0 = none since the start. */
  readonly lastReceiveAt: number;
  /** Like `lastReceiveAt`, or when a wait, a consumer or a lock last ended. While a lock is held, this is the current time. */
  readonly lastUsedAt: number;
  /** The first 100 consumers and waiting receives. */
  readonly receivers: readonly QueueReceiver[];
  /** The messages that it has dropped, by reason. Absent: none. */
  readonly dropped?: Readonly<Record<string, number>> | undefined;
}

export interface QueueReceiver {
  /** As in message events; '' = unknown. */
  readonly name: string;
  readonly kind: 'consumer' | 'receive';
}

/** Whether a queue holds the broker's own state in place of users' messages. Totals, metrics and lists leave out such a queue. */
export type StateQueueTest = (queue: Pick<QueueStats, 'channel' | 'settings'>) => boolean;
