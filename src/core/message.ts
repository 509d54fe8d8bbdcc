import type { ChannelName } from './channel-name.ts';
import type { DeadLetterTarget, WindowEvent, WindowRules, WindowRun } from './window-types.ts';

/** String map of a message. A Map, because keys come from users and `__proto__` is a legal one. */
export type Tags = ReadonlyMap<string, string>;

/** How long a message waits and lives and where it goes when it cannot be consumed. */
export interface MessagePolicy {
  /** Not delivered before send time + this. */
  readonly delayMs?: number;
  /**
   * The end of `delayMs` in Unix ms, if the sender named a time. It takes the place of send time + delay, which would differ by how long
   * each send took and so reorder messages that are due together. A stored message's policy does not have it.
   */
  readonly dueAt?: number;
  /**
   * The message expires at send time + delay + this. With 0, only a receiver that is already waiting at that time gets the
   * message.
   */
  readonly expirationMs?: number;
  /** Deliveries allowed; returned after the last one, it is dead-lettered. Absent: the queue's own rule. */
  readonly maxReceiveCount?: number;
  /** Channel for messages over `maxReceiveCount`; with a count and no channel they are dropped. */
  readonly maxReceiveQueue?: ChannelName;
}

/**
 * What a protocol sent, verbatim, with the name its translator is registered under. The same protocol reads the bytes
 * back untouched; others see the neutral view the translator derives from them when asked.
 */
export interface Origin {
  readonly protocol: string;
  readonly bytes: Uint8Array;
}

/** A message on its way in. Everything absent is empty. */
export interface OutgoingMessage {
  readonly channel: ChannelName;
  readonly body: Uint8Array;
  /** Absent: derived from channel and sequence, so that every read sees the same one. */
  readonly id?: string | undefined;
  readonly clientId?: string | undefined;
  /** The broker's own bookkeeping, which no client sees and no limit counts. Pass it on to each copy of a stored message. */
  readonly note?: string | undefined;
  readonly metadata?: string | undefined;
  readonly tags?: Tags | undefined;
  readonly policy?: MessagePolicy | undefined;
  readonly origin?: Origin | undefined;
  /** 0–255; only queues with priority levels look at it. */
  readonly priority?: number | undefined;
  /** Written without a sync: the sender does not wait for the disk, and a restart may lose it. */
  readonly transient?: boolean | undefined;
  /** Within the queue's dedup window, a second message with the same id answers with the first one's result. */
  readonly dedupId?: string | undefined;
  /**
   * The message that this one equals in all but its channel. Where a message and its copies follow each other in one batch, durable
   * queues share one stored content, and with it one minted id. Messages with a `dedupId` share nothing.
   */
  readonly copyOf?: OutgoingMessage | undefined;
  /**
   * For a message that is taken over from another broker: its counted deliveries in this queue, and the channel that dead-lettered it
   * ('' = none). A queue in another partition ignores it.
   */
  readonly past?: { readonly deliveries: number; readonly reRoutedFrom: string } | undefined;
  /** Read only for message events and the counts of drops, and not stored. */
  readonly provenance?: Provenance | undefined;
}

/** Where a message comes from. Without a `source`, a client sent it, and the core reports it as `published`. */
export interface Provenance {
  /** The topic, exchange or queue that this message is a copy from. */
  readonly source?: ChannelName | undefined;
  /** The id that the message had in `source`. */
  readonly parentId?: string | undefined;
  /** The endpoint that the copy is for, where its queue is not a resource of its own. */
  readonly consumer?: string | undefined;
  /** See `MessageEvent.publication`. */
  readonly publication?: number | undefined;
  /** See `MessageEvent.traceContext`. */
  readonly traceContext?: string | undefined;
  /** Its sender is a part of the broker that keeps the message if the send is refused, so a refusal is no drop. */
  readonly isKept?: true | undefined;
  /** It is a dead letter or an archive's copy, so it does not show that the message has gone from `source` to its receivers. */
  readonly isSideCopy?: true | undefined;
}

/** Sets `isKept`. Call this whether or not events are observed, because drops are always counted. */
export function keptBySender(provenance: Provenance | undefined): Provenance {
  return { ...provenance, isKept: true };
}

export function asSideCopy(provenance: Provenance | undefined): Provenance | undefined {
  return provenance && { ...provenance, isSideCopy: true };
}

/** Whether `message` can refer to what was stored for `stored`. */
export function sharesContent(message: OutgoingMessage, stored: OutgoingMessage | undefined): boolean {
  const { copyOf } = message;
  return copyOf !== undefined && message.dedupId === undefined && copyOf === (stored?.copyOf ?? stored);
}

/** The protocol-free reading of a message's origin bytes. */
export interface NeutralView {
  readonly id?: string | undefined;
  readonly metadata?: string | undefined;
  readonly tags: Tags;
  /** A tag that is to carry the stored message's id, for an origin that has no id of its own. */
  readonly idTag?: string | undefined;
}

export interface Translator {
  /** Derives the neutral view of origin bytes. Pure; called at most once per read message, and only when asked. */
  (origin: Uint8Array): NeutralView;
  /** For the logs whose `batchFormat` is this protocol: the records of a batch, in order. `offset` is the batch's first offset. */
  readonly unpack?: (
    log: ChannelName,
    batch: { readonly offset: number; readonly storedAt: number; readonly body: Uint8Array },
  ) => Iterable<UnpackedRecord>;
  /** For those logs too: throws BrokerError if the log's own rules refuse a message that a client of another protocol appends. */
  readonly admit?: (log: ChannelName, message: AppendedMessage, body: Uint8Array) => void;
  /** For the windows of those logs. */
  readonly windows?: WindowHooks;
  /** For the queues whose `groupKey` names this protocol: the group of any protocol's message, or undefined for none. */
  readonly groupKeyOf?: (message: StoredMessage, settings: GroupKeySettings) => string | undefined;
}

/** Says where a queue's messages have the key of their group. Only the translator of `protocol` interprets the other fields. */
export interface GroupKeySettings {
  readonly protocol: string;
  /** Absent: the protocol's own key. */
  readonly attribute?: string | undefined;
  /** The key of a message that came from another protocol without one. */
  readonly defaultKey: string;
}

/** What a log's leader asks the log's protocol, because leases also end while no request is under way. */
export interface WindowHooks {
  rulesOf(window: string): WindowRules;
  deadLetterTarget(log: ChannelName, window: string): DeadLetterTarget;
  /** One message for each offset of the runs before `end`, and at least one. The batches lack the records that were deleted. */
  deadLetters(request: {
    readonly log: ChannelName;
    readonly window: string;
    readonly target: ChannelName;
    readonly runs: readonly WindowRun[];
    readonly batches: readonly BatchContent[];
  }): { readonly messages: readonly OutgoingMessage[]; readonly end: number };
  /** Called only while message events are observed. The events are in the order of their offsets. */
  report(log: ChannelName, window: string, events: readonly WindowEvent[]): void;
  /** Resolves when the events so far are traced. */
  reported(log: ChannelName): Promise<void>;
}

/** The fields of a `StoredBatch` that hold its records. A marker has neither a body nor a message. */
export interface BatchContent {
  readonly offset: number;
  readonly storedAt: number;
  readonly body: Uint8Array;
  readonly message?: AppendedMessage | undefined;
}

/** A single message in a batch log. */
export interface AppendedMessage {
  readonly note?: string | undefined;
  readonly id: string;
  readonly metadata: string;
  readonly tags: readonly (readonly [string, string])[];
  readonly origin: Origin | undefined;
}

export interface UnpackedRecord {
  readonly offset: number;
  readonly message: Omit<OutgoingMessage, 'channel'> & { readonly id: string };
}

export const NO_TAGS: Tags = new Map<string, string>();

/** A message read back from the store. Parts are decoded when first asked for. */
export interface StoredMessage {
  /** The sender's id, else `{channel}-{sequence}` of its first place. */
  readonly id: string;
  /** Whether the sender gave an id. */
  readonly hasOwnId: boolean;
  readonly clientId: string;
  readonly note?: string | undefined;
  readonly metadata: string;
  readonly tags: Tags;
  readonly body: Uint8Array;
  readonly policy: MessagePolicy;
  readonly priority: number;
  readonly origin: Origin | undefined;
}
