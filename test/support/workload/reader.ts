import { setTimeout as sleep } from 'node:timers/promises';
import type { Consumer, Delivery } from '../uniform-clients/client.ts';
import type { History } from '../history/history.ts';
import { Violation } from '../history/violation.ts';
import type { Seals } from './seals.ts';
import { Worker, type Connection, type WorkerContext } from './worker.ts';

const TAKE_MAX = 100;
const TAKE_MS = 1_000;
/** The broker rounds its times, and reads another clock. */
const CLOCK_SLACK_MS = 50;
/** Each change of a leader explains one refused acknowledgement, and a pair of faults can cause this many changes. */
const REFUSALS_IN_A_ROW_MAX = 4;
const GRPC_INTERNAL_ERRORS = [2, 13, 15];

export interface ReaderContext extends WorkerContext {
  readonly seals: Seals;
  readonly leaseMs: number;
  readonly pauseMs: number;
}

interface Taken {
  readonly number: number;
  /** The earliest end of its lease. */
  readonly heldUntil: number;
}

/** Consumes one queue or log, and tells its history what arrives and which acknowledgements are certain. */
export class Reader {
  readonly history: History;
  readonly channel: string;
  readonly #context: ReaderContext;
  #workers: Worker[] = [];
  #refusals = 0;
  #nextPosition: number | undefined;
  /** What a broken connection has left unacknowledged. */
  #leftovers: Delivery[] = [];

  /** The history has the name of the queue. */
  constructor(context: ReaderContext, history: History) {
    this.#context = context;
    this.history = history;
    this.channel = context.protocol.channelOf(history.name);
  }

  get isRunning(): boolean {
    return this.#workers.length > 0;
  }

  start(firstNode: number): void {
    if (this.isRunning) return;
    const { protocol, deployment } = this.#context;
    const { isLog, order, settlesAnywhere } = protocol.guarantees;
    const competes = !deployment.isCluster && order === 'none' && settlesAnywhere;
    this.#workers = Array.from({ length: competes ? 2 : 1 }, () => {
      let connections = 0;
      return new Worker(this.#context, firstNode, (connection) =>
        isLog ? this.#readLog(connection) : this.#readQueue(connection, connections++ === 0),
      );
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map((worker) => worker.stop()));
  }

  /** A log has each message once, and no gap in its positions. */
  async #readLog({ client, answered }: Connection): Promise<never> {
    const { name } = this.history;
    const consumer = await client.consume(name, { from: this.#nextPosition ?? 0 });
    for (;;) {
      answered();
      for (const { body, position = NaN } of await consumer.take(TAKE_MAX, TAKE_MS)) {
        const due = this.#nextPosition ?? position;
        if (position !== due)
          this.#context.troubles.failure ??= new Violation(
            'altered',
            `${name}: position ${position} came where ${due} was due`,
          );
        this.#nextPosition = position + 1;
        this.history.consume({ body });
      }
      await sleep(this.#context.pauseMs);
    }
  }

  async #readQueue(connection: Connection, isFirst: boolean): Promise<never> {
    const { protocol, deployment, seals, pauseMs } = this.#context;
    const { ack, hasLease, settlesAnywhere } = protocol.guarantees;
    const { isCluster } = deployment;
    // A new leader may accept the acknowledgement of a lease that it does not know, so a lease needs a seal too.
    const seal =
      isCluster && (ack !== 'durable' || hasLease) ? await seals.open(this.channel, connection) : undefined;
    connection.answered();
    const openedAt = performance.now();
    const consumer = await connection.client.consume(
      this.history.name,
      isCluster ? {} : { prefetch: TAKE_MAX },
    );
    const isPushed = consumer.untaken !== undefined;
    let deliveries: Delivery[] = [];
    this.history.reconnected();
    try {
      // As the SDKs do, acknowledge them through the next node. Otherwise their group would wait for their leases to end.
      if (this.#leftovers.length > 0) await this.#acknowledge(consumer, this.#leftovers, -Infinity);
      this.#leftovers = [];
      for (let takes = 0; ; takes++) {
        if (takes > 0) await sleep(pauseMs);
        connection.answered();
        const since = isPushed ? openedAt : performance.now();
        deliveries = await consumer.take(TAKE_MAX, TAKE_MS);
        // After a stall, the other consumer may already have had these messages.
        const isStale = this.#workers.length > 1 && !isPushed && performance.now() > this.#leaseEnd(since);
        if (deliveries.length === 0 || isStale) continue;
        // A restarted process has requeued everything before its first consumer comes.
        const taken = deliveries.map((one) => this.#record(one, since, isCluster || !isFirst));
        connection.answered();
        // When one lease ends, an ordered queue may repeat the later messages too.
        const heldUntil = Math.min(...taken.map((one) => one.heldUntil));
        const isAccepted = await this.#acknowledge(consumer, deliveries, heldUntil);
        deliveries = [];
        if (!isAccepted) continue;
        const mayBeLate = ack === 'durable' && !isPushed && !isCluster;
        const certain = mayBeLate || performance.now() < heldUntil ? taken : [];
        connection.answered();
        await seal?.();
        // The broker refuses such an acknowledgement by closing the connection, possibly after waiting for a leader.
        if (seal !== undefined && ack === 'unanswered') await consumer.ack([]);
        for (const { number } of certain) {
          if (isCluster || ack === 'durable') this.history.removed(number);
          else this.history.acked(number);
        }
      }
    } finally {
      if (isCluster && settlesAnywhere) {
        const untaken = consumer.untaken?.() ?? [];
        for (const one of untaken) this.#record(one, openedAt, true);
        this.#leftovers.push(...deliveries, ...untaken);
      }
    }
  }

  #leaseEnd(dispatchedAt: number): number {
    const { protocol, leaseMs } = this.#context;
    return protocol.guarantees.hasLease ? dispatchedAt + leaseMs - CLOCK_SLACK_MS : Infinity;
  }

  /** The message was not dispatched before `since`. */
  #record({ body, id, position, isRedelivered }: Delivery, since: number, mayBeRequeued: boolean): Taken {
    const { history } = this;
    const number = history.numberOf(body);
    const heldUntil = this.#leaseEnd(Math.max(since, history.sentAt(number) ?? since));
    const { deployment, protocol } = this.#context;
    // These protocols have no ids, so a copy shows only as a second delivery on one connection.
    const keepsLeases = protocol.guarantees.outlivesLeaders;
    history.deliver({
      body,
      id: position ?? id,
      redelivered: mayBeRequeued && isRedelivered,
      // A failover, which a client need not notice, may end other leases early.
      heldUntil: deployment.isCluster && !keepsLeases ? undefined : heldUntil,
    });
    history.acking(number);
    return { number, heldUntil };
  }

  /** Returns false if the broker refuses when a lease may have ended. */
  async #acknowledge(
    consumer: Consumer,
    deliveries: readonly Delivery[],
    heldUntil: number,
  ): Promise<boolean> {
    try {
      await consumer.ack(deliveries);
      this.#refusals = 0;
      return true;
    } catch (error) {
      const { deployment, protocol } = this.#context;
      const needsAnotherNode = deployment.isCluster && protocol.isRetryable(error);
      // A dispatch does not wait for the journal, so a leader that crashes may take the lease with it.
      const mayBeForgotten = deployment.isCluster && protocol.guarantees.hasLease;
      const isHeld = performance.now() < heldUntil;
      if (needsAnotherNode || isInternal(error)) throw error;
      if (isHeld && (!mayBeForgotten || ++this.#refusals > REFUSALS_IN_A_ROW_MAX)) throw error;
      return false;
    }
  }
}

function isInternal(error: unknown): boolean {
  const { code = 0, $fault } = error as { code?: number; $fault?: string };
  return $fault === 'server' || GRPC_INTERNAL_ERRORS.includes(code);
}
