import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { ANONYMOUS_BODY_BYTES_MAX } from '../../kit/access/identity.ts';
import type { Authentication } from '../shared/access/authentication.ts';
import type { Service } from '../shared/errors.ts';
import { headOf } from './query-operation.ts';
import type { Exchange } from './request-call.ts';
import { AwsError } from '../wire/error.ts';
import { queryRequest } from '../wire/request.ts';

const NO_BODY = Buffer.alloc(0);

/** Whether a request uses a JSON protocol. */
export function isJsonRequest(exchange: Exchange): boolean {
  return exchange.method === 'POST' && exchange.header('x-amz-target') !== undefined;
}

/**
 * Whether a Query form may be parsed before its signature is verified. A small one is, because it tells whether the operation
 * needs a signature at all, and in which service's format to refuse it.
 */
export function isSmallForm({ body }: Exchange): boolean {
  return body.length <= ANONYMOUS_BODY_BYTES_MAX;
}

/** The service in whose format a request is refused. A large body is not parsed for this. */
export function serviceToRefuse(exchange: Exchange): Service {
  return queryRequest(headOf(exchange), isSmallForm(exchange) ? exchange.body : NO_BODY)?.service ?? 'sqs';
}

/** Calls `refuse` without reading the body when the headers show that the signature cannot be valid. */
export function checkSignatureHead(
  authentication: Authentication,
  exchange: HttpExchange,
  refuse: (error: AwsError) => void,
  jsonService = isJsonRequest(exchange) ? 'sqs' : undefined,
): void {
  try {
    authentication.checkHead(exchange, jsonService);
  } catch (caught) {
    if (!(caught instanceof AwsError)) throw caught;
    if (jsonService !== undefined) refuse(caught);
    else exchange.refuseAbove(ANONYMOUS_BODY_BYTES_MAX, () => refuse(caught));
  }
}
