import { realTime, type Timer } from '../../../base/clock.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { ACCEPTED, type Outcome } from '../../../transport/amqp10/delivery-state.ts';
import type { IncomingDelivery, IncomingLink, Link, LinkSession } from '../../../transport/amqp10/dialect.ts';
import { readCoordinatorRequest } from '../../../transport/amqp10/transactions.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { ownerOf } from '../access/scopes.ts';
import type { Entity } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import type { Peer } from '../session/peer.ts';
import { checkTransactionStrictly } from '../strict/message-rules.ts';
import { checkCrossEntityReceiver } from '../strict/receiver-rules.ts';
import { Transaction } from './transaction.ts';

/** The limits of one connection. A transaction's time is real time, which the test clock does not move. */
const LIMITS = { timeoutMs: 120_000, transactionsMax: 1_000, bytesMax: 128 * 1024 * 1024 } as const;
const REQUEST_BYTES_MAX = 4_096;
const CAPABILITIES = ['amqp:local-transactions', 'amqp:multi-txns-per-ssn', 'amqp:multi-ssns-per-txn'];

interface Open {
  readonly transaction: Transaction;
  readonly coordinator: IncomingLink;
  timer: Timer | undefined;
}

/** The coordinator of one connection, with its open transactions. */
export class Transactions {
  readonly #peer: Peer;
  /** By id in hex. */
  readonly #open = new Map<string, Open>();
  readonly #entitySessions = new WeakSet<LinkSession>();
  /** For each AMQP session that began with a coordinator, the queue or topic that it has used first, or '' before that. */
  readonly #firstEntities = new WeakMap<LinkSession, string>();
  /** The ids of those whose commit waits for their parts. It goes ahead even if the client leaves. */
  readonly #committing = new Set<string>();
  #bytes = 0;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  /** With cross-entity transactions enabled, the SDKs attach the coordinator and all other links in one AMQP session. */
  noteEntityLink({ session }: Link): void {
    this.#entitySessions.add(session);
  }

  /** Call it for a sender or receiver that is about to be accepted. Azure ties a client with cross-entity transactions to its first entity. */
  noteEntityUse({ session, direction }: Link, { key }: Entity): void {
    const first = this.#firstEntities.get(session);
    if (first === '') this.#firstEntities.set(session, ownerOf(key));
    else if (first !== undefined && direction === 'outgoing')
      checkCrossEntityReceiver(this.#peer.shared.strict, first, ownerOf(key));
  }

  /** It needs no token, because .NET may attach it first. Each operation of a transaction needs one. */
  attachCoordinator(link: IncomingLink): void {
    // Every transacted JMS session has a coordinator, and a pool hands it to the listeners of different queues.
    if (!this.#peer.usesJms && !this.#entitySessions.has(link.session))
      this.#firstEntities.set(link.session, '');
    link.accept(
      { coordinator: { capabilities: CAPABILITIES }, messageBytesMax: REQUEST_BYTES_MAX },
      { message: (delivery) => this.#answer(link, delivery) },
    );
    link.onEnd(() => {
      for (const [id, { coordinator }] of this.#open)
        if (coordinator === link && !this.#committing.has(id)) this.#rollBack(id);
    });
  }

  /** For an operation of the transaction. */
  get(id: Buffer): Transaction {
    const key = id.toString('hex');
    const open = this.#open.get(key);
    if (open === undefined)
      throw new AmqpError(
        CONDITIONS.transactionUnknownId,
        `The transaction is not open on this connection. One that is not committed within ${LIMITS.timeoutMs / 1000} seconds is rolled back.`,
      );
    open.timer ??= this.#timeOut(key);
    return open.transaction;
  }

  /** Makes the commit of a transaction fail, if it is open. */
  fail(id: Buffer, error: unknown): void {
    this.#open.get(id.toString('hex'))?.transaction.fail(error);
  }

  async #answer(link: IncomingLink, delivery: IncomingDelivery): Promise<void> {
    let outcome: Outcome = ACCEPTED;
    try {
      const request = readCoordinatorRequest(delivery.payload);
      if (request.kind === 'declare') outcome = { kind: 'declared', transactionId: this.#declare(link) };
      else await this.#discharge(link, request.transactionId, request.fail);
    } catch (caught) {
      const error = this.#peer.refusalOf(caught);
      outcome = { kind: 'rejected', error };
      if (delivery.isSettled) link.detach(error);
    }
    delivery.settle(outcome);
  }

  #declare(coordinator: IncomingLink): Buffer {
    if (this.#open.size >= LIMITS.transactionsMax)
      throw new ServiceBusError(
        'amqp:resource-limit-exceeded',
        `A connection can have ${LIMITS.transactionsMax} open transactions.`,
      );
    const bytes = Buffer.from(this.#peer.context.ids.bytes(16));
    const id = bytes.toString('hex');
    const transaction = new Transaction({
      spansEntities: () => this.#entitySessions.has(coordinator.session),
      reserve: (more) => this.#reserve(more),
      checkSends: (sends) => checkTransactionStrictly(this.#peer.shared.strict, sends),
    });
    // An idle JMS session always has an empty transaction open, so its time starts with the first operation.
    const timer = this.#peer.usesJms ? undefined : this.#timeOut(id);
    this.#open.set(id, { transaction, coordinator, timer });
    coordinator.session.transactionParts.open(id);
    return bytes;
  }

  #timeOut(id: string): Timer {
    return realTime(this.#peer.context.clock).after(LIMITS.timeoutMs, () => this.#rollBack(id));
  }

  #reserve(bytes: number): void {
    if (this.#bytes + bytes > LIMITS.bytesMax)
      throw new ServiceBusError(
        'amqp:resource-limit-exceeded',
        `The open transactions of a connection can hold ${LIMITS.bytesMax} bytes.`,
      );
    this.#bytes += bytes;
    holderOf(this.#peer.context.socket).charge('transactions', bytes);
  }

  async #discharge({ session }: IncomingLink, bytes: Buffer, fail: boolean): Promise<void> {
    const { shared } = this.#peer;
    const id = bytes.toString('hex');
    if (!fail && this.#open.has(id)) this.#committing.add(id);
    const refusal = fail ? undefined : await session.transactionParts.firstRefusal(id);
    const transaction = this.get(bytes);
    if (refusal !== undefined) transaction.fail(new AmqpError(refusal.condition, refusal.description ?? ''));
    if (fail) {
      this.#rollBack(id);
      return;
    }
    this.#take(id);
    try {
      await transaction.commit(shared);
      shared.counters.committed_transactions_total++;
    } catch (caught) {
      shared.counters.rolled_back_transactions_total++;
      throw caught;
    } finally {
      this.#free(transaction);
    }
  }

  #rollBack(id: string): void {
    const transaction = this.#take(id);
    if (transaction === undefined) return;
    this.#free(transaction);
    this.#peer.shared.counters.rolled_back_transactions_total++;
  }

  #take(id: string): Transaction | undefined {
    const open = this.#open.get(id);
    this.#open.delete(id);
    this.#committing.delete(id);
    open?.timer?.cancel();
    open?.coordinator.session.transactionParts.close(id);
    return open?.transaction;
  }

  #free(transaction: Transaction): void {
    transaction.end();
    this.#bytes -= transaction.bytes;
    holderOf(this.#peer.context.socket).release('transactions', transaction.bytes);
  }
}
