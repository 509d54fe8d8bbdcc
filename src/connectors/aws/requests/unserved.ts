import { isReservedPath } from './reserved-paths.ts';
import { refuseService, SERVED, serviceOf, unsupportedServiceText } from './service-refusal.ts';
import { isServedVersion, pathOf, queryRequest, QUEUE_PATH } from '../wire/request.ts';
import { isJsonRequest, isSmallForm } from './early-authentication.ts';
import { headOf } from './query-operation.ts';
import type { Exchange } from './request-call.ts';

/**
 * Answers a failed request if it was meant for a service whose SDK could not read an error of SQS, and returns whether it has. It is
 * not asked earlier, because a request for SQS or SNS may be signed with any name while there are no logins.
 */
export function refuseIfUnserved(exchange: Exchange): boolean {
  if ('forwarded' in exchange || isReservedPath(exchange.url)) return false;
  const service = serviceOf(exchange);
  const isOther = service === undefined ? isUnsignedRestJson(exchange) : !SERVED.includes(service);
  if (!isOther || mayBeServed(exchange)) return false;
  refuseService(exchange, service ?? '', unsupportedServiceText(service));
  return true;
}

function isUnsignedRestJson(exchange: Exchange): boolean {
  return exchange.header('content-type') === 'application/json' && pathOf(exchange.url) !== '/';
}

function mayBeServed(exchange: Exchange): boolean {
  const { url, method, body } = exchange;
  const type = exchange.header('content-type');
  if (exchange.header('smithy-protocol') !== undefined || type?.includes('cbor') === true) return false;
  if (isJsonRequest(exchange)) return true;
  const path = pathOf(url);
  const isForm =
    /[?&]Action=/.test(url) ||
    (type?.includes('x-www-form-urlencoded') ??
      (method === 'POST' && (path === '/' || QUEUE_PATH.test(path))));
  if (!isForm) return false;
  const version = isSmallForm(exchange)
    ? queryRequest(headOf(exchange), body)?.parameters.get('Version')
    : undefined;
  return version === undefined || isServedVersion(version);
}
