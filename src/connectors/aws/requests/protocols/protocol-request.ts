import { AccessDenied } from '../../../../core/access/resource.ts';
import { accessError } from '../../shared/access/requirements.ts';
import type { Signers } from '../signers.ts';
import { COMMON_ERRORS, toAwsError, type Service } from '../../shared/errors.ts';
import { callerConfig } from '../caller-namespace.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { JsonLimitError } from '../../wire/json.ts';
import type { Calls } from '../calls.ts';
import type { SendRequest } from '../refused-sends.ts';
import type { Exchange } from '../request-call.ts';
import type { EndpointContext } from '../context.ts';

export interface RequestContext {
  readonly services: EndpointContext;
  readonly signers: Signers;
  readonly calls: Calls;
  readonly exchange: Exchange;
  readonly requestId: string;
}

/** One request in one of AWS's protocols: the steps of the endpoint's pipeline that depend on the protocol. */
export interface ProtocolRequest {
  /** Set by `read` for a send that is traced, even if it then throws. */
  readonly send?: SendRequest | undefined;
  /** Undefined if there is nothing to wait for. */
  authenticate(): Promise<void> | undefined;
  /** Undefined if the request names no operation and has been answered. */
  read(): Invocation | undefined;
  /** Answers with the protocol's error for what any step has thrown. */
  refuse(caught: unknown): void;
}

export interface Invocation {
  readonly service: string;
  /** Absent if the operation always runs on the node that received it. */
  readonly routedAs?: Service;
  readonly operation: ServiceOperation<EndpointContext>;
  /** Builds the operation's call. Throws AccessDenied. */
  authorize(): Call<EndpointContext>;
  reply(result: unknown): void;
}

/** Converts what a request to SQS, SNS or STS has thrown, and logs it if it is the broker's fault. */
export function requestError(
  { services, exchange }: RequestContext,
  service: Service,
  operation: string,
  caught: unknown,
): AwsError {
  if (caught instanceof AccessDenied)
    return accessError(caught, { service, operation }, callerConfig(services.config, { exchange }));
  if (caught instanceof JsonLimitError) return new AwsError(COMMON_ERRORS.serialization, caught.message);
  const error = toAwsError(service, caught);
  if (error.kind === COMMON_ERRORS.internalFailure || error.kind.status === 500)
    services.log.error('Internal error in an SQS or SNS request', { service, error: caught });
  return error;
}
