import { isReservedPath } from '../inspection/paths.js';
import { SERVED } from '../localstack/localstack.js';
import { serviceOf } from '../localstack/service-refusal.js';
import type { HeadRequest } from '../../../transport/http/head-step.js';
import { pathOf, QUEUE_PATH } from '../wire/request.js';
import { bucketOfHost } from './s3/address.js';

/** ElasticMQ's health check, and the certificate that signs SNS's notifications. */
const OWN_PATH = /^\/(health|SimpleNotificationService-\w+\.pem)?$/;
/** The POST requests of S3 that have no form of parts: multipart uploads, batch deletes, restores and selects. */
const S3_POST = /[?&](uploads|uploadId|delete|restore|select)(=|&|$)/;

/** The other AWS service that a request is for. Undefined for a request that Polymq answers. */
export function otherServiceOf(request: HeadRequest, ownHost: string): string | undefined {
  if (isReservedPath(request.url)) return undefined;
  const service = serviceOf(request);
  if (service !== undefined) return SERVED.includes(service) ? undefined : service;
  // Only S3 is commonly called without naming it: for public objects, with form uploads, and with URLs of signature version 2.
  if (bucketOfHost(request.header('host') ?? '', ownHost) !== undefined) return 's3';
  return isUnsignedForPolymq(request) ? undefined : 's3';
}

function isUnsignedForPolymq(request: HeadRequest): boolean {
  const { url, method } = request;
  const path = pathOf(url);
  if (/[?&]Action=/.test(url) || OWN_PATH.test(path) || QUEUE_PATH.test(path)) return true;
  // The Query protocol takes a form at any path.
  const type = request.header('content-type');
  return method === 'POST' && !S3_POST.test(url) && (type?.includes('x-www-form-urlencoded') ?? true);
}
