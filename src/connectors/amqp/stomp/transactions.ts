import { unpinned } from '../../../base/memory/owned-bytes.ts';
import { HELD_MESSAGE_BYTES, type Holder } from '../../../base/memory/holder.ts';
import type { SettleHow } from '../channel/host.ts';
import { AMQP_LIMITS } from '../config.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { ReplyError } from '../wire/reply.ts';
import { STOMP_LIMITS } from './config.ts';
import { StompError } from './errors.ts';
import type { Subscription } from './subscription.ts';
import type { Frame } from './wire/frame.ts';

export interface HeldSend {
  readonly target: PublishMethod;
  readonly properties: Buffer;
  readonly body: Buffer;
  /** It is answered after the commit. */
  readonly receipt: string | undefined;
}

export interface HeldAck {
  readonly subscription: Subscription;
  readonly tags: readonly number[];
  readonly how: SettleHow;
}

interface OpenTransaction {
  readonly sends: HeldSend[];
  readonly acks: HeldAck[];
  bytes: number;
  hasRefusedFrame?: true;
}

/** The open transactions of one connection, with the frames that they hold back. */
export class Transactions {
  readonly #open = new Map<string, OpenTransaction>();
  #frames = 0;
  #bytes = 0;
  readonly #memory: Holder;

  constructor(memory: Holder) {
    this.#memory = memory;
  }

  begin(frame: Frame): void {
    const id = idOf(frame);
    if (this.#open.has(id))
      throw new StompError('Bad transaction', `Transaction "${id}" has begun already\n`);
    if (this.#open.size >= STOMP_LIMITS.transactions)
      throw overLimit(`${STOMP_LIMITS.transactions} transactions`);
    const transaction = { sends: [], acks: [], bytes: 0 };
    this.#open.set(id, transaction);
    this.#count(transaction, id.length);
  }

  /** Whether a frame names an open transaction. */
  has({ headers }: Frame): boolean {
    const id = headers.get('transaction');
    return id !== undefined && this.#open.has(id);
  }

  /** The transaction that a frame names. Throws if it is not open. */
  of(frame: Frame): OpenTransaction {
    const id = idOf(frame);
    const transaction = this.#open.get(id);
    if (transaction === undefined)
      throw new StompError('Bad transaction', `Invalid transaction identifier: "${id}"\n`);
    return transaction;
  }

  holdSend(transaction: OpenTransaction, send: HeldSend): void {
    transaction.sends.push({ ...send, body: unpinned(send.body) });
    this.#frames++;
    this.#count(transaction, send.properties.length + send.body.length + (send.receipt?.length ?? 0));
  }

  holdAck(transaction: OpenTransaction, ack: HeldAck): void {
    transaction.acks.push(ack);
    this.#frames++;
    this.#count(transaction, 0);
  }

  /** Makes the commit fail, if the frame was meant to be a part of an open transaction. */
  onRefused({ command, headers }: Frame): void {
    const id = headers.get('transaction');
    const transaction = id === undefined || command === 'BEGIN' ? undefined : this.#open.get(id);
    if (transaction !== undefined) transaction.hasRefusedFrame = true;
  }

  /** Removes and returns the transaction that a COMMIT or ABORT frame names. */
  end(frame: Frame): OpenTransaction {
    const transaction = this.of(frame);
    this.#open.delete(idOf(frame));
    const frames = transaction.sends.length + transaction.acks.length;
    this.#memory.release('transactions', transaction.bytes + (frames + 1) * HELD_MESSAGE_BYTES);
    this.#frames -= frames;
    this.#bytes -= transaction.bytes;
    return transaction;
  }

  #count(transaction: OpenTransaction, bytes: number): void {
    transaction.bytes += bytes;
    this.#bytes += bytes;
    this.#memory.charge('transactions', bytes + HELD_MESSAGE_BYTES);
    if (this.#bytes > AMQP_LIMITS.transactionBytes) throw overLimit(`${AMQP_LIMITS.transactionBytes} bytes`);
    if (this.#frames > STOMP_LIMITS.transactionFrames)
      throw overLimit(`${STOMP_LIMITS.transactionFrames} frames`);
  }
}

function idOf({ command, headers }: Frame): string {
  const id = headers.get('transaction');
  if (id === undefined)
    throw new StompError('Missing transaction', `"${command}" must include a 'transaction' header\n`);
  return id;
}

function overLimit(limit: string): ReplyError {
  return new ReplyError(406, `one connection may have at most ${limit} uncommitted; commit more often`);
}
