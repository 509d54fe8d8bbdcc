import { NO_PRODUCER } from '../../../../core/batch-types.ts';
import type { Handler } from '../../session/handler.ts';
import { newProducerId, type Producer } from '../../transactions/transaction.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { withTransactionalId } from './transaction-call.ts';

const FENCED_FROM = 4;
const NOBODY: Producer = { producerId: NO_PRODUCER, producerEpoch: -1 };

export const initProducerId: Handler<'InitProducerId'> = {
  versions: [0, 4],
  async handle({ transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch }, call) {
    if ((producerId === NO_PRODUCER) !== (producerEpoch === -1))
      return { ...NOBODY, errorCode: ErrorCode.INVALID_REQUEST };
    const { access } = call.connection.login;
    if (
      transactionalId === null &&
      !access.mayWriteSomeTopic() &&
      access.isRefusedOnCluster('IdempotentWrite')
    )
      return { ...NOBODY, errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
    if (transactionalId === null)
      return { producerId: newProducerId(call.connection.context.ids), producerEpoch: 0 };
    const current = producerId === NO_PRODUCER ? null : { producerId, producerEpoch };
    let producer = NOBODY;
    const init = async (): Promise<void> => {
      producer = await call.shared.transactions.init({ transactionalId, timeoutMs, current });
    };
    const errorCode = await withTransactionalId(call, transactionalId, init, FENCED_FROM);
    return { ...producer, errorCode };
  },
};
