/** A message of a stream. Sequences only rise, and the sequence of a removed message is never reused. */
export interface StoredMessage {
  readonly seq: number;
  readonly subject: string;
  readonly payload: Uint8Array;
}

/**
 * Why a publish was not acknowledged. After `conflict` and `full`, the message is not stored. After `unknown`, it may
 * be stored, now or later.
 */
export type PublishFailure = 'conflict' | 'full' | 'unknown';

export class PublishError extends Error {
  readonly failure: PublishFailure;

  constructor(failure: PublishFailure, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'PublishError';
    this.failure = failure;
  }
}

export interface Expected {
  /** The expected last sequence of the stream. On a mismatch the message is rejected. */
  readonly lastSeq?: number;
  /** The expected last sequence of the message's subject, or 0 for none. On a mismatch the message is rejected. */
  readonly lastSubjectSeq?: number;
}

/** A read of the message at a sequence, of the first one from a sequence on, or of a subject's last one. */
export type Query = { readonly seq: number } | { readonly from: number } | { readonly lastOf: string };

/**
 * What the journal needs from a replicated stream. JetStream implements it, and so does a model in the tests.
 *
 * Any server may answer a read, and that server may be behind: a replica, a new leader, or a leader that is cut off and
 * has not noticed yet. A message that it returns is stored, but a message that it does not return may be stored too.
 * Every server stores messages in order, so returning one proves that it has received all earlier ones. It may have
 * lost them since, if replicas may differ.
 */
export interface FencedStream {
  /** The largest payload of one message. */
  readonly payloadBytesMax: number;
  /**
   * Whether a replica that was cut off or lost power may hold the wrong message at some sequences. If so, check a
   * message with `byVote` before relying on it.
   */
  readonly mayDiffer?: boolean;
  /**
   * Resolves with the sequence once the message is stored as safely as the stream allows. Rejects only with
   * `PublishError`.
   */
  publish(subject: string, payload: Uint8Array, expected: Expected): Promise<number>;
  /** Returns the message at `seq`. Undefined does not prove that there is none. */
  get(seq: number): Promise<StoredMessage | undefined>;
  /** Asks one random replica, once. Rejects if it has not answered after `timeoutMs`. */
  sample(query: Query, timeoutMs: number): Promise<StoredMessage | undefined>;
  /** Reports that one replica lacked a message that another had. */
  reportMissing?(seq: number): void;
  /**
   * Returns the first message at or after `seq` that the stream's leader has. Undefined proves nothing. To learn that
   * there is no message in between, use `firstFrom`.
   */
  next(seq: number): Promise<StoredMessage | undefined>;
  /** Returns the subject's last message that the answering server knows. There may be a later one. */
  last(subject: string): Promise<StoredMessage | undefined>;
  /** Returns a lower bound for the stream's last sequence. */
  lastSeq(): Promise<number>;
  /** Removes the messages of a subject, which may end in `>`: all of them, or those before sequence `below`. */
  purge(subject: string, below?: number): Promise<void>;
  /** Lists the subjects that hold messages, as far as the answering server knows. */
  subjects(): Promise<readonly string[]>;
  /** Returns the stream's free space, or undefined if neither the stream nor its account has a limit. */
  freeBytes(): Promise<number | undefined>;
  /** Makes this node's server the stream's leader, if it can. Never rejects. */
  placeLeader?(): Promise<Placed>;
}

/** `settled`: that server led already, or cannot lead. `later`: it has not caught up, or NATS did not answer. */
export type Placed = 'settled' | 'later' | 'attempted';

/** Returns a stream that delegates to `stream`, except for the members in `changed`. */
export function decorated(stream: FencedStream, changed: Partial<FencedStream>): FencedStream {
  return {
    payloadBytesMax: stream.payloadBytesMax,
    mayDiffer: stream.mayDiffer === true,
    publish: (subject, payload, expected) => stream.publish(subject, payload, expected),
    get: (seq) => stream.get(seq),
    sample: (query, timeoutMs) => stream.sample(query, timeoutMs),
    reportMissing: (seq) => stream.reportMissing?.(seq),
    next: (seq) => stream.next(seq),
    last: (subject) => stream.last(subject),
    lastSeq: () => stream.lastSeq(),
    purge: (subject, below) => stream.purge(subject, below),
    subjects: () => stream.subjects(),
    freeBytes: () => stream.freeBytes(),
    placeLeader: async () => stream.placeLeader?.() ?? 'settled',
    ...changed,
  };
}
