import type { ByteWriter } from '../../base/bytes.js';
import type { Session } from './link.js';
import { NamesOut } from './values.js';

export const PARTITION_SERVICE = 'partition';

/**
 * An attachment is a session that is opened with the partition's number. Each message is a kind (u8), a number (varint), and what the
 * kind says. Calls, consumers and subscriptions take their numbers from one rising count of the caller.
 */
export const Ask = {
  // Calls: each has one `answer` or `failure`.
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
  // Without an answer.
  consume: 11,
  subscribe: 12,
  // About what has a number already.
  abort: 13,
  grant: 14,
  cancel: 15,
  advance: 16,
  unsubscribe: 17,
  // Calls that were added later. Send them only to a node that announces them (see ../features.ts).
  browse: 18,
  take: 19,
} as const;

/** Whether a message of this kind is answered. */
export function isCall(kind: number): boolean {
  return kind < Ask.consume || kind > Ask.unsubscribe;
}

/** Writes the part of a message that follows its kind and id. */
export type WriteBody = (w: ByteWriter, names: NamesOut) => void;

/** The number of a settlement that nobody waits for. */
export const UNANSWERED = 0;

export const Tell = {
  attached: 1,
  answer: 2,
  failure: 3,
  deliveries: 4,
  active: 5,
  cancelled: 6,
  /** Its number is that of the last call that was made; later ones are passed over. */
  ended: 7,
} as const;

/** What one side of an attachment writes. */
export class Outlet {
  readonly session: Session;
  readonly names = new NamesOut();
  #isBegun = false;

  constructor(session: Session) {
    this.session = session;
  }

  begin(kind: number, id: number): ByteWriter {
    // The message before failed half-way: the other side never hears the names in it.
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

  /** A message that is all in its kind and number. */
  say(kind: number, id: number): void {
    this.begin(kind, id);
    this.end();
  }
}
