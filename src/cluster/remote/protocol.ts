import type { ByteWriter } from '../../base/bytes.ts';
import type { NodeSession } from './link.ts';
import { NamesOut } from './values.ts';

export const PARTITION_SERVICE = 'partition';

/**
 * The messages that a caller sends in an attachment, which is a session opened with a partition's number. Each message
 * consists of its kind (u8), an id (varint), and a payload that depends on the kind. The caller takes the ids of calls,
 * consumers and subscriptions from one rising counter.
 */
export const Ask = {
  // Calls. Each gets one `answer` or one `failure`.
  send: 1,
  receive: 2,
  settle: 3,
  peek: 4,
  purge: 5,
  append: 6,
  readLog: 7,
  stats: 8,
  acceptOutboxMessages: 9,
  next: 10,
  // These create a consumer or a subscription, and get no answer.
  consume: 11,
  subscribe: 12,
  // These refer to an existing call, consumer or subscription by its id, and get no answer.
  abort: 13,
  grant: 14,
  /** With the payload `RETURNS_FOLLOW`, a second `cancel` without it follows when the consumer's messages have been sent back. */
  cancel: 15,
  advance: 16,
  unsubscribe: 17,
  // More calls. A node closes the link at a kind that it does not know, so a new one needs a feature (see ../features.ts).
  browse: 18,
  take: 19,
  inspect: 20,
  batches: 21,
  commit: 22,
  receiveParked: 23,
  groupLocks: 24,
  reclaim: 25,
  /** A `CallNumber`, followed by the kind and the payload of a call. */
  numbered: 26,
  admit: 27,
} as const;

/** See `Ask.cancel`. Release 0.8.0 neither sends nor reads it, and ignores the second `cancel`. */
export const RETURNS_FOLLOW = 1;

/** Whether a message of this kind is answered. */
export function isCall(kind: number): boolean {
  return kind < Ask.consume || kind > Ask.unsubscribe;
}

/** Writes the part of a message that follows its kind and id. */
export type WriteBody = (w: ByteWriter, names: NamesOut) => void;

/** The id of a settlement whose answer nobody waits for. */
export const UNANSWERED = 0;

export const Tell = {
  attached: 1,
  answer: 2,
  failure: 3,
  deliveries: 4,
  active: 5,
  cancelled: 6,
  /** The attachment has ended. The id is that of the last call that was executed, and later calls were ignored. */
  ended: 7,
} as const;

/** Writes the messages of one side of an attachment. */
export class SessionWriter {
  readonly session: NodeSession;
  readonly names = new NamesOut();
  #isBegun = false;

  constructor(session: NodeSession) {
    this.session = session;
  }

  begin(kind: number, id: number): ByteWriter {
    // The previous message failed while it was being written, so the other node will never learn the names that it
    // defined.
    if (this.#isBegun) this.names.forget();
    this.#isBegun = true;
    const w = this.session.begin();
    w.u8(kind);
    w.varint(id);
    return w;
  }

  end(): void {
    this.session.end();
    this.#isBegun = false;
  }

  /** Writes a message without a payload. */
  writeEmpty(kind: number, id: number): void {
    this.begin(kind, id);
    this.end();
  }
}
