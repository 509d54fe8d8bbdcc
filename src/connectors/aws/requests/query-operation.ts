import { COMMON_ERRORS, type Service } from '../shared/errors.ts';
import type { Operation } from '../shared/calls/operation.ts';
import type { Exchange } from './request-call.ts';
import { SNS_OPERATIONS } from '../sns/operations/index.ts';
import { SQS_OPERATIONS } from '../sqs/operations/index.ts';
import { STS_OPERATIONS } from '../sts/operations/index.ts';
import { AwsError } from '../wire/error.ts';
import { readQuery } from '../wire/query.ts';
import { pathOf, QUEUE_PATH, type QueryRequest, type RequestHead } from '../wire/request.ts';
import type { EndpointContext } from './context.ts';

/** Operations that are not accepted at a queue's own URL. */
const NOT_ON_QUEUE_PATH: ReadonlySet<string> = new Set(['CreateQueue', 'ListQueues']);

const OPERATIONS: Readonly<Record<Service, ReadonlyMap<string, Operation<EndpointContext>>>> = {
  sqs: SQS_OPERATIONS,
  sns: SNS_OPERATIONS,
  sts: STS_OPERATIONS,
};

/** Whether the request is unsigned and its operation allows that, as for the links in SNS notifications. */
export function mayComeUnsigned(
  { service, operation: name, parameters }: QueryRequest,
  exchange: Exchange,
): boolean {
  const operation = OPERATIONS[service].get(name);
  if (operation?.allowsUnsigned === undefined) return false;
  if (exchange.header('authorization') !== undefined || parameters.has('X-Amz-Signature')) return false;
  return operation.allowsUnsigned(readQuery(parameters, operation.input));
}

export function headOf(exchange: Exchange): RequestHead {
  return {
    url: exchange.url,
    host: exchange.header('host'),
    contentType: exchange.header('content-type'),
    authorization: exchange.header('authorization'),
  };
}

/** The operation that a request of the Query protocol names. Throws InvalidAction. */
export function findOperation(
  { service, operation: name }: QueryRequest,
  exchange: Exchange,
): Operation<EndpointContext> {
  const operation = OPERATIONS[service].get(name);
  const onQueue = service === 'sqs' && QUEUE_PATH.test(pathOf(exchange.url));
  if (operation === undefined || (onQueue && NOT_ON_QUEUE_PATH.has(name))) {
    throw new AwsError(
      COMMON_ERRORS.invalidAction,
      `The action ${name.slice(0, 100)} is not valid for this endpoint.`,
    );
  }
  return operation;
}
