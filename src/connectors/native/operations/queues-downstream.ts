import { holderOf } from '../../../base/memory/holder.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { dropsConnection } from '../../../core/ports/faults.ts';
import { FlowWriter, type BidiCall } from '../../../transport/grpc/service-calls.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import { OWN_TEXTS, TEXTS } from '../error-texts.ts';
import { nativeStatus, nativeText } from '../errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { deliveredQueueMessages } from '../queue-message-mapping.ts';
import { getProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import {
  DownstreamType,
  type QueuesDownstreamRequest,
  type QueuesDownstreamResponse,
} from '../wire/messages.ts';
import { onOver } from '../calls.ts';
import { channelNamer } from '../queues/channel-namer.ts';
import { decisionOf, settle } from '../queues/downstream-settlement.ts';
import { requeueUnsettled } from '../queues/requeue.ts';
import { Transaction } from '../queues/transaction.ts';
import { takingFrom } from '../../../transport/net/consumer-connection.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { NATIVE_RIGHTS } from '../rights.ts';
import { byCauseOfClose } from '../../../transport/net/close-cause.ts';
import { readableQueue } from '../queues/queue-names.ts';

type Call = BidiCall<QueuesDownstreamRequest, QueuesDownstreamResponse>;

/**
 * QueuesDownstream is the consumer API. A stream holds one transaction for each Get. Gets wait
 * concurrently, and all other requests run in the order of receipt. Message leases never expire
 * here: a message belongs to the stream until it is settled. When the stream ends, its messages are
 * requeued and the deliveries count.
 */
export function queuesDownstream(service: NativeService, call: Call): void {
  new DownstreamSession(service, call).start();
}

class DownstreamSession {
  readonly #service: NativeService;
  readonly #call: Call;
  readonly #writer: FlowWriter<QueuesDownstreamResponse>;
  readonly #transactions = new Map<string, Transaction>();
  readonly #waits = new Set<AbortController>();
  #settling = 0;
  /** Set when the stream should end as soon as its pending work is done. */
  #isClosing = false;
  /** The client has closed its side, so it can no longer settle what it holds. */
  #isHalfClosed = false;
  #isOver = false;
  /** The status of the failure that ends the stream. */
  #failure: GrpcStatus | undefined;

  constructor(service: NativeService, call: Call) {
    this.#service = service;
    this.#call = call;
    this.#writer = new FlowWriter(call);
  }

  start(): void {
    const leave = this.#service.sessions.enter(this);
    onOver(this.#call, () => {
      leave();
      this.#over();
    });
    this.#call.on('data', (request: QueuesDownstreamRequest) => this.#handle(request));
    this.#call.on('end', () => {
      this.#isClosing = true;
      this.#isHalfClosed = true;
      this.#stopWaiting();
      this.#release();
      this.#endWhenDone();
    });
  }

  /** Tells the client to reconnect. It may still settle the messages that it holds. */
  drain(): void {
    this.#writer.write({ requestType: DownstreamType.closeByServer });
    this.#isClosing = true;
    this.#stopWaiting();
    this.#endWhenDone();
  }

  #handle(request: QueuesDownstreamRequest): void {
    switch (request.requestType) {
      case DownstreamType.get:
        void this.#get(request);
        return;
      case DownstreamType.ackAll:
      case DownstreamType.ackRange:
      case DownstreamType.nackAll:
      case DownstreamType.nackRange:
      case DownstreamType.reQueueAll:
      case DownstreamType.reQueueRange:
        void this.#settle(request);
        return;
      case DownstreamType.activeOffsets: {
        const transaction = this.#find(request);
        if (transaction !== undefined) this.#answer(request, { activeOffsets: transaction.sequences() });
        return;
      }
      case DownstreamType.transactionStatus:
        this.#answer(request, { transactionComplete: !this.#transactions.has(request.refTransactionId) });
        return;
      case DownstreamType.closeByClient:
        this.#close(request);
        return;
      default:
        this.#answer(request, {
          requestType: DownstreamType.unknown,
          isError: true,
          error: TEXTS.requestUnknown,
        });
    }
  }

  async #get(request: QueuesDownstreamRequest): Promise<void> {
    const id = this.#service.ids.uuid();
    const head = { transactionId: id, refRequestId: request.requestId, requestType: DownstreamType.get };
    const problem = getProblem(request) ?? this.#refusal();
    if (problem !== undefined) {
      this.#service.counters.requests_refused++;
      this.#writer.write({ ...head, isError: true, error: problem });
      return;
    }
    const wait = new AbortController();
    this.#waits.add(wait);
    try {
      // Wait until the client has read earlier responses before receiving more for it.
      if (!(await this.#writer.ready())) return;
      const deliveries = await this.#receive(request, wait.signal);
      if (!this.#isOver) this.#writer.write({ ...head, ...this.#opened(id, request, deliveries) });
      else if (!request.autoAck) requeueUnsettled(this.#service, deliveries, 'unsent');
    } catch (caught) {
      if (dropsConnection(caught)) this.#failSoon(caught);
      else this.#writer.write({ ...head, isError: true, error: nativeText(caught) });
    } finally {
      this.#waits.delete(wait);
      // Messages from another node may have been in transit when the wait was aborted.
      if (this.#isHalfClosed) this.#release();
      this.#endWhenDone();
    }
  }

  #refusal(): string | undefined {
    if (this.#service.sessions.draining) return TEXTS.shutdown;
    if (this.#failure !== undefined) return this.#failure.details;
    if (this.#waits.size >= NATIVE_LIMITS.getsPerStreamMax) return OWN_TEXTS.tooManyGets;
    return this.#transactions.size >= NATIVE_LIMITS.transactionsPerStreamMax
      ? OWN_TEXTS.tooManyTransactions
      : undefined;
  }

  #receive(request: QueuesDownstreamRequest, signal: AbortSignal): Promise<readonly Delivery[]> {
    const { getItemsMax, getWaitMsMin, getWaitMsMax, responseBytes } = NATIVE_LIMITS;
    requireNeeds(this.#service.client, NATIVE_RIGHTS.QueuesDownstream.each.queue, request);
    return this.#service.broker.receive({
      channel: readableQueue(this.#service, request.channel as ChannelName),
      max: request.maxItems > 0 ? Math.min(request.maxItems, getItemsMax) : getItemsMax,
      maxBytes: responseBytes,
      waitMs: Math.min(Math.max(request.waitTimeoutMs, getWaitMsMin), getWaitMsMax),
      dispatchMode: request.autoAck ? { kind: 'auto' } : { kind: 'lease', leaseMs: 0 },
      createMissing: true,
      consumer: request.clientId,
      connection: takingFrom(request.channel, this.#call.metadata.connection?.()),
      signal,
    });
  }

  /** Opens the transaction of a Get. One without messages, or with AutoAck, is complete at once. */
  #opened(
    id: string,
    request: QueuesDownstreamRequest,
    deliveries: readonly Delivery[],
  ): QueuesDownstreamResponse {
    const nameOf = channelNamer(this.#service.broker, request.channel);
    const messages = deliveredQueueMessages(deliveries, ({ channel }) => nameOf(channel));
    this.#service.counters.messages_delivered += messages.length;
    const isComplete = request.autoAck || deliveries.length === 0;
    if (!isComplete)
      this.#transactions.set(
        id,
        new Transaction(id, deliveries, holderOf(this.#call.metadata.connection?.())),
      );
    return { messages, transactionComplete: isComplete };
  }

  async #settle(request: QueuesDownstreamRequest): Promise<void> {
    const transaction = this.#find(request);
    if (transaction === undefined) return;
    const decision = decisionOf(request);
    if (typeof decision === 'string') {
      this.#service.counters.requests_refused++;
      this.#answer(request, { isError: true, error: decision });
      return;
    }
    this.#settling++;
    const work = settle(this.#service, transaction, decision);
    // `settle` has already removed the messages from the transaction, so the next request sees the
    // new state.
    if (transaction.isComplete) this.#transactions.delete(transaction.id);
    // Clients do not wait for the answer to an acknowledgement, so only the end of the stream tells them that it failed.
    const problem = await work.catch((caught: unknown) => {
      this.#failSoon(caught);
      return undefined;
    });
    this.#settling--;
    if (!transaction.isComplete && !this.#isOver) this.#transactions.set(transaction.id, transaction);
    const transactionComplete = transaction.isComplete;
    if (problem !== undefined) this.#answer(request, { isError: true, error: problem, transactionComplete });
    else if (decision.isConfirmed && this.#failure === undefined)
      this.#answer(request, { transactionComplete });
    if (this.#isHalfClosed) this.#release();
    this.#endWhenDone();
  }

  /**
   * Returns the transaction that a request refers to. If there is none, it answers with an error.
   */
  #find(request: QueuesDownstreamRequest): Transaction | undefined {
    const transaction = this.#transactions.get(request.refTransactionId);
    if (transaction === undefined) this.#answer(request, { isError: true, error: TEXTS.transactionGone });
    return transaction;
  }

  /**
   * Requeues the messages of one transaction, or of all if the request names none. It sends no
   * response.
   */
  #close(request: QueuesDownstreamRequest): void {
    if (request.refTransactionId === '') this.#release();
    else {
      const transaction = this.#transactions.get(request.refTransactionId);
      this.#transactions.delete(request.refTransactionId);
      if (transaction !== undefined)
        requeueUnsettled(this.#service, transaction.take().deliveries, 'disconnected');
    }
    this.#endWhenDone();
  }

  #answer(request: QueuesDownstreamRequest, answer: QueuesDownstreamResponse): void {
    this.#writer.write({
      transactionId: request.refTransactionId,
      refRequestId: request.requestId,
      requestType: request.requestType,
      ...answer,
    });
  }

  /** Ends the stream once its Gets have returned, because their messages may already be removed from the queue. */
  #failSoon(caught: unknown): void {
    this.#failure ??= nativeStatus(caught);
    this.#isClosing = true;
    this.#stopWaiting();
  }

  #stopWaiting(): void {
    for (const wait of this.#waits) wait.abort();
  }

  #over(): void {
    this.#isOver = true;
    this.#stopWaiting();
    this.#release();
  }

  /** Requeues all unsettled messages now. */
  #release(): void {
    const open = [...this.#transactions.values()];
    this.#transactions.clear();
    for (const [cause, transactions] of byCauseOfClose(holderOf(this.#call.metadata.connection?.()), open)) {
      const held = transactions.flatMap((transaction) => transaction.take().deliveries);
      requeueUnsettled(this.#service, held, cause);
    }
  }

  #endWhenDone(): void {
    if (!this.#isClosing || this.#isOver || this.#settling > 0 || this.#waits.size > 0) return;
    if (this.#failure !== undefined) {
      this.#over();
      this.#writer.fail(this.#failure);
    } else if (this.#transactions.size === 0) this.#writer.end();
  }
}
