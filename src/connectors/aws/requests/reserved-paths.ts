import { COMMON_ERRORS } from '../shared/errors.ts';
import { AwsError } from '../wire/error.ts';
import { pathOf } from '../wire/request.ts';

const RESERVED = /^\/+_(aws|localstack)\//;

/** Whether the URL is under one of LocalStack's own paths. No operation runs there, whatever the request asks for. */
export function isReservedPath(url: string): boolean {
  return url.length > 1 && RESERVED.test(url);
}

/** The refusal of a request for a reserved path that nothing serves. */
export function unservedPath(method: string, url: string, areRoutesOn: boolean): AwsError {
  const advice =
    areRoutesOn || !url.includes('/_aws/')
      ? 'Give clients an endpoint without a path.'
      : 'The routes under /_aws/ need `polymq dev` or CONNECTORS_AWS_DEVELOPER_ENDPOINTS=true.';
  return new AwsError(
    COMMON_ERRORS.unknownOperation,
    `Polymq does not serve ${method} ${pathOf(url).slice(0, 200)}. ${advice}`,
  );
}
