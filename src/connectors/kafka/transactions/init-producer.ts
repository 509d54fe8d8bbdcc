import { ErrorCode, KafkaError } from '../wire/errors.js';
import type { TransactionCoordinator } from './coordinator.js';
import {
  fenced,
  newProducerId,
  requireTransactionalId,
  TRANSACTION_KIND,
  TRANSACTION_LIMITS,
  type Producer,
  type Transaction,
} from './transaction.js';

export interface InitRequest {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** Set by a producer that wants a new epoch to recover from an error (KIP-360). Null: a new producer, which fences all others. */
  readonly current: Producer | null;
}

function isSame(a: Producer | null, b: Producer | null): boolean {
  return a !== null && a.producerId === b?.producerId && a.producerEpoch === b.producerEpoch;
}

/** Gives a transactional id to a producer, after aborting the transaction that it has open. */
export async function initProducer(
  coordinator: TransactionCoordinator,
  request: InitRequest,
): Promise<Producer> {
  const { transactionalId: id, timeoutMs, current } = request;
  const { transactionMaxTimeoutMs } = coordinator.config;
  requireTransactionalId(id);
  if (timeoutMs <= 0 || timeoutMs > transactionMaxTimeoutMs)
    throw new KafkaError(
      ErrorCode.INVALID_TRANSACTION_TIMEOUT,
      `transaction.timeout.ms must be between 1 and ${transactionMaxTimeoutMs}.`,
    );
  return coordinator.inTurn(id, async (stored) => {
    let old = stored;
    if (old === undefined) requireRoom(coordinator, id);
    else if (isSame(current, old.previous)) {
      // Unless the coordinator has raised the epoch by itself, the response to an earlier request was lost.
      if (old.reason === 'requested') return { producerId: old.producerId, producerEpoch: old.producerEpoch };
    } else if (current !== null && !isSame(current, old)) throw fenced(id);
    if (old?.state === 'Ongoing') old = await coordinator.fence(id, old, 'fenced', current);
    const producer = successorOf(coordinator, old, current);
    await coordinator.save(id, {
      ...producer,
      previous: current,
      timeoutMs,
      state: 'Empty',
      serial: old?.serial ?? 0,
      topics: [],
      groups: [],
      reason: 'requested',
      startedAt: -1,
      updatedAt: 0,
    });
    return producer;
  });
}

/** A producer whose own transaction was aborted goes on with the epoch of that abort. */
function successorOf(
  { context }: TransactionCoordinator,
  old: Transaction | undefined,
  current: Producer | null,
): Producer {
  if (old !== undefined) {
    const producerEpoch = old.producerEpoch + (isSame(current, old.previous) ? 0 : 1);
    if (producerEpoch <= TRANSACTION_LIMITS.epochMax) return { producerId: old.producerId, producerEpoch };
  }
  return { producerId: newProducerId(context.ids), producerEpoch: 0 };
}

function requireRoom({ context }: TransactionCoordinator, id: string): void {
  const { idsMax } = TRANSACTION_LIMITS;
  if (context.ownBroker.registry.count(TRANSACTION_KIND) + (context.others?.idCount() ?? 0) < idsMax) return;
  throw new KafkaError(
    ErrorCode.POLICY_VIOLATION,
    `Cannot create the transactional id '${id}': the limit is ${idsMax} ids. Reuse ids, or lower CONNECTORS_KAFKA_TRANSACTIONAL_ID_EXPIRATION_MS.`,
  );
}
