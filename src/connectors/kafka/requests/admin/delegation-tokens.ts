import type { Call, Handlers } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';

/** As Kafka answers without `delegation.token.secret.key`. It first refuses a client that has not logged in. */
function refusal({ connection }: Call): { errorCode: number } {
  return {
    errorCode: connection.login.isRequired
      ? ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED
      : ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
  };
}

const refusing = { handle: (_request: unknown, call: Call) => refusal(call) };

export const DELEGATION_TOKEN_HANDLERS: Handlers = {
  CreateDelegationToken: { versions: [0, 3], ...refusing },
  RenewDelegationToken: { versions: [0, 2], ...refusing },
  ExpireDelegationToken: { versions: [0, 2], ...refusing },
  DescribeDelegationToken: { versions: [0, 3], ...refusing },
};
