import type { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';
import type { Holder } from '../../../base/memory/holder.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { AMQP_LIMITS } from '../config.ts';
import type { Queue } from '../model/types.ts';
import type { Content } from '../wire/frame-writer.ts';
import { ReplyError } from '../wire/reply.ts';
import type { SettleHow } from './host.ts';
import type { Unacked } from './unacked.ts';
import type { LeaseToken } from '../../../core/queue-types.ts';

/** An uncommitted publish, with one message for each queue that it was routed to when it was received. */
export interface HeldPublish {
  readonly exchange: string;
  readonly keys: readonly string[];
  readonly queues: readonly Queue[];
  readonly messages: readonly OutgoingMessage[];
  /** Set for an unroutable mandatory publish, which is returned at the commit. */
  readonly returned: Content | undefined;
  /** For a publish that has lost a queue. It keeps these queues, and gains those that it reaches now. */
  readonly routeAgain: (kept: readonly Queue[]) => HeldPublish;
  /** After the commit: sends it as a direct reply, or reports that it reached nothing. */
  readonly committed: () => void;
  /** Reports the publish as a message event, at the commit. Undefined when events were not observed. */
  readonly report?: (() => void) | undefined;
  readonly bytes: number;
  /** What it takes until the commit, when its copies still share one body. */
  readonly memoryBytes: number;
}

/** A settlement that waits for the commit. */
export interface HeldSettlement {
  readonly tag: number;
  readonly unacked: Unacked;
  readonly how: SettleHow;
}

/** What a transaction stores and acknowledges in one journal entry. `events` are its messages for streams. */
export interface Commit {
  readonly messages: readonly OutgoingMessage[];
  readonly events: readonly OutgoingMessage[];
  readonly acks: readonly LeaseToken[];
  /** That of its channel. */
  readonly ledger: PublishLedger;
}

interface Held {
  readonly publishes: readonly HeldPublish[];
  readonly settlements: readonly HeldSettlement[];
}

/** Counts the body bytes in all open transactions of one connection. */
export class HeldBytes {
  readonly #memory: Holder;
  #bytes = 0;

  constructor(memory: Holder) {
    this.#memory = memory;
  }

  /** Throws 406 if the total would exceed the connection's limit. */
  take({ bytes, memoryBytes }: HeldPublish): void {
    const { transactionBytes } = AMQP_LIMITS;
    if (this.#bytes + bytes > transactionBytes) {
      throw new ReplyError(
        406,
        `open transactions on one connection may hold at most ${transactionBytes} bytes; commit more often`,
      );
    }
    this.#bytes += bytes;
    this.#memory.charge('transactions', memoryBytes);
  }

  give({ bytes, memoryBytes }: HeldPublish): void {
    this.#bytes -= bytes;
    this.#memory.release('transactions', memoryBytes);
  }
}

/** What a channel in tx mode holds until tx.commit or tx.rollback. */
export class Transaction {
  readonly #heldBytes: HeldBytes;
  #publishes: HeldPublish[] = [];
  #settlements: HeldSettlement[] = [];
  #messages = 0;

  constructor(heldBytes: HeldBytes) {
    this.#heldBytes = heldBytes;
  }

  publish(held: HeldPublish): void {
    const { transactionMessages } = AMQP_LIMITS;
    if (this.#messages + held.messages.length > transactionMessages) {
      throw new ReplyError(
        406,
        `a transaction may contain at most ${transactionMessages} messages; commit more often`,
      );
    }
    this.#heldBytes.take(held);
    this.#messages += held.messages.length;
    this.#publishes.push(held);
  }

  settle(held: HeldSettlement): void {
    this.#settlements.push(held);
  }

  get publishes(): readonly HeldPublish[] {
    return this.#publishes;
  }

  get settlements(): readonly HeldSettlement[] {
    return this.#settlements;
  }

  /** Returns the pending publishes and settlements, and starts a new transaction. */
  take(): Held {
    const held = { publishes: this.#publishes, settlements: this.#settlements };
    for (const publish of this.#publishes) this.#heldBytes.give(publish);
    this.#publishes = [];
    this.#settlements = [];
    this.#messages = 0;
    return held;
  }
}
