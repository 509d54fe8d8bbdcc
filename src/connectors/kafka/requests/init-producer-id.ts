import type { IdSource } from '../../../base/ids.js';
import type { Handler } from '../session/handler.js';
import { ErrorCode } from '../wire/errors.js';

/** 52 random bits. A counter would need a write for each producer, and would repeat ids after a restore or a test's reset. */
export function newProducerId(ids: IdSource): number {
  return Number(Buffer.from(ids.bytes(8)).readBigUInt64BE() >> 12n);
}

export const initProducerId: Handler<'InitProducerId'> = {
  versions: [0, 4],
  handle: ({ transactionalId }, { connection }) =>
    transactionalId === null
      ? { producerId: newProducerId(connection.context.ids), producerEpoch: 0 }
      : { errorCode: ErrorCode.INVALID_REQUEST },
};
