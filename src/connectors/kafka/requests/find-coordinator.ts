import { failureOf } from '../session/failures.ts';
import type { Call, Handler } from '../session/handler.ts';
import { requireRight } from '../session/rights.ts';
import { ErrorCode } from '../wire/errors.ts';
import type { FindCoordinatorResponseCoordinator } from '../wire/gen/messages.ts';

/** By key type. */
const COORDINATED = [
  { item: 'group', denied: ErrorCode.GROUP_AUTHORIZATION_FAILED },
  { item: 'transaction', denied: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED },
] as const;
const NOBODY = { nodeId: -1, host: '', port: -1 };

export const findCoordinator: Handler<'FindCoordinator'> = {
  versions: [0, 4],
  handle: ({ key, keyType, coordinatorKeys }, call) =>
    call.version < 4
      ? coordinatorOf(key, keyType, call)
      : { coordinators: coordinatorKeys.map((one) => coordinatorOf(one, keyType, call)) },
};

function coordinatorOf(key: string, keyType: number, call: Call): FindCoordinatorResponseCoordinator {
  const type = COORDINATED[keyType];
  if (type === undefined)
    return {
      key,
      ...NOBODY,
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: `Key type ${keyType} is not supported.`,
    };
  try {
    requireRight(call, type.item, key);
    return { key, ...call.shared.brokers.viewOf(call.connection).coordinatorOf(key), errorMessage: null };
  } catch (caught) {
    const codes = { denied: type.denied, unavailable: ErrorCode.COORDINATOR_NOT_AVAILABLE };
    return { key, ...NOBODY, ...failureOf(caught, call, codes) };
  }
}
