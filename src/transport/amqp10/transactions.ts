import { readTransactionId } from './delivery-state.ts';
import { readBody } from './message/read.ts';
import { splitMessage } from './message/sections.ts';
import { CODES, Composite } from './types/composite.ts';
import { AmqpError, CONDITIONS, decodeError } from './types/errors.ts';

/** A message to a coordinator (section 4.2). Settle a `declare` as `declared`, and a `discharge` as `accepted` or `rejected`. */
export type CoordinatorRequest =
  | { readonly kind: 'declare' }
  | { readonly kind: 'discharge'; readonly transactionId: Buffer; readonly fail: boolean };

export function readCoordinatorRequest(payload: Buffer): CoordinatorRequest {
  const body = readBody(splitMessage(payload));
  const list = body?.kind === 'value' ? new Composite(body.value, 'request to the coordinator') : undefined;
  if (list?.code === CODES.discharge)
    return { kind: 'discharge', transactionId: readTransactionId(list), fail: list.flag(1) };
  if (list?.code !== CODES.declare)
    throw decodeError('The body of a message to the coordinator must be a declare or a discharge');
  if (list.value(0) !== undefined)
    throw new AmqpError(CONDITIONS.notImplemented, 'Distributed transactions are not supported');
  return { kind: 'declare' };
}
