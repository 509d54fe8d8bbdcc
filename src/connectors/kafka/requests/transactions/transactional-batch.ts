import { AccessDenied } from '../../../../core/access/resource.ts';
import type { BatchOutcome, NewBatch } from '../../../../core/batch-types.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { TopicPartition } from '../../groups/offsets.ts';
import type { Call } from '../../session/handler.ts';
import { requireRight } from '../../session/rights.ts';
import {
  findTransaction,
  isOngoing,
  isWritingTo,
  requireHolder,
  requireTransactionalId,
  type Transaction,
} from '../../transactions/transaction.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';

/** The first version of Produce whose clients know TRANSACTION_ABORTABLE, after which they can abort and go on. */
const ABORTABLE_FROM = 11;

const lookUps = new WeakMap<Call, Promise<Transaction | undefined>>();

interface Destination extends TopicPartition {
  readonly transactionalId: string | null;
}

/** Appends a batch, before any later one of its connection, if its partition belongs to its producer's ongoing transaction. */
export async function appendInTransaction(
  batch: NewBatch,
  { transactionalId, ...place }: Destination,
  call: Call,
): Promise<BatchOutcome> {
  if (transactionalId === null)
    throw new KafkaError(
      ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
      'A transactional batch needs a transactional id.',
    );
  const { broker } = call.client;
  const { producerId, producerEpoch } = batch;
  const found = withProduceCodes(() => lookUp(transactionalId, call));
  const stored = found instanceof Promise ? await found : found;
  const before = withProduceCodes(() =>
    requireHolder(stored, { transactionalId, producerId, producerEpoch }),
  );
  if (!isWritingTo(before, place))
    throw new KafkaError(
      call.version >= ABORTABLE_FROM ? ErrorCode.TRANSACTION_ABORTABLE : ErrorCode.INVALID_TXN_STATE,
      "The partition is not in its producer's ongoing transaction.",
    );
  const result = await broker.batches.append(batch);
  if (!('offset' in result)) return result;
  const name = { transactionalId, producerId, serial: before.serial };
  if (
    await (call.shared.partitioned?.byKey(transactionalId, 'isOngoing', name) ??
      isOngoing(broker.registry, name))
  )
    return result;
  const isAborted = await call.shared.transactions
    .abortIfLate({ ...place, transactionalId, producerId, lateOffset: result.offset })
    .catch((cause: unknown) => {
      throw new BrokerError('unavailable', 'The transaction coordinator is not available. Try again', {
        cause,
      });
    });
  if (isAborted)
    throw new KafkaError(ErrorCode.INVALID_TXN_STATE, 'The transaction ended before the batch was stored.');
  return result;
}

/** The state that the batches of a request are checked against. If its coordinator has to be asked, later requests wait meanwhile. */
function lookUp(id: string, call: Call): Transaction | undefined | Promise<Transaction | undefined> {
  const { client, shared, connection } = call;
  requireRight(call, 'transaction', id);
  requireTransactionalId(id);
  if (shared.current() !== undefined)
    throw new BrokerError(
      'unavailable',
      'This node may not know the latest state of the transaction. Try again',
    );
  const { partitioned } = shared;
  if (partitioned === undefined) return findTransaction(client.broker.registry, id);
  let found = lookUps.get(call);
  if (found === undefined) {
    found = partitioned.byKey(id, 'findTransaction', id);
    lookUps.set(call, found);
    connection.produceGate.holdFor(found);
  }
  return found;
}

function withProduceCodes<T>(check: () => T): T {
  try {
    return check();
  } catch (caught) {
    if (caught instanceof AccessDenied)
      throw new KafkaError(
        ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        'The client may not write with this transactional id.',
      );
    // No version of Produce has PRODUCER_FENCED.
    if (caught instanceof KafkaError && caught.code === ErrorCode.PRODUCER_FENCED)
      throw new KafkaError(ErrorCode.INVALID_PRODUCER_EPOCH, caught.message);
    throw caught;
  }
}
