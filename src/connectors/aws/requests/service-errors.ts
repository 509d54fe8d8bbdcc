import { AccessDenied } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import { channelArn } from '../shared/access/requirements.ts';
import type { AwsConfig } from '../config/config.ts';
import { COMMON_ERRORS, faultErrorsWith } from '../shared/errors.ts';
import type { Exchange } from './request-call.ts';
import { AwsError } from '../wire/error.ts';
import { JsonLimitError } from '../wire/json.ts';
import type { ServiceApi } from '../shared/lazy-service.ts';
import { chosenError } from '../../../core/ports/faults.ts';

/** Converts what an operation threw to an error of its service. The message of an internal error is not passed on. */
export function serviceError(
  caught: unknown,
  {
    api,
    operation,
    config,
  }: { readonly api: ServiceApi; readonly operation: string; readonly config: AwsConfig },
): AwsError {
  if (caught instanceof AwsError) return caught;
  if (caught instanceof JsonLimitError) return new AwsError(COMMON_ERRORS.serialization, caught.message);
  if (caught instanceof AccessDenied) {
    const { channel } = caught.requirement;
    const action = `${api.name}:${operation}`;
    return new AwsError(
      api.errors.forbidden,
      `User: arn:aws:iam::${config.accountId}:user/${caught.clientId} is not authorized to perform: ${action} on resource: ` +
        `${api.arnOf(config, channel) ?? channelArn(config, channel)} because no identity-based policy allows the ${action} action`,
    );
  }
  const { kind, message, errorCode } = BrokerError.from(caught);
  if (errorCode === 'storage-quota') return new AwsError(COMMON_ERRORS.throttling, message);
  return new AwsError(
    chosenError(caught, faultErrorsWith(Object.values(api.errors))) ?? api.errors[kind],
    kind === 'internal' ? 'The request failed on the server side.' : message,
  );
}

/** Writes an error in a form that the clients of AWS's JSON 1.1 and REST-JSON protocols both read. */
export function replyServiceError(
  exchange: Exchange,
  { contentType, errorTextField }: ServiceApi,
  { kind, message }: AwsError,
  requestId: string,
): void {
  const headers = ['Content-Type', contentType, 'x-amzn-RequestId', requestId, 'x-amzn-ErrorType', kind.type];
  exchange.reply(kind.status, headers, JSON.stringify({ __type: kind.type, [errorTextField]: message }));
}
