import { unescape } from 'node:querystring';
import type { RequestLine } from '../../shared/lazy-service.ts';
import { pathOf } from '../../wire/request.ts';

/** `bucket.s3.any.domain`, `bucket.s3-region.any.domain` and `bucket.s3`. */
const BEFORE_S3 = /^(.+)\.s3(?:-[a-z0-9-]+)?(?:\.|$)/;
/** The names by which clients call an emulator. Of two that overlap, the longer one comes first. */
const DOMAINS = ['localhost.localstack.cloud', 'localhost', 'localstack', 'host.docker.internal'];
/** The subdomains that name a service and not a bucket. */
const SERVICE_HOST = /^(s3|sqs|sns|sts|queue)(\.|$)|\.(queue|execute-api|lambda-url|s3-website)(\.|$)/;

/** What a request to S3 is about. */
export interface S3Address {
  readonly bucket: string;
  /** '' for the bucket itself. */
  readonly key: string;
  readonly query: URLSearchParams;
}

/** The bucket in the host of a virtual-hosted request. `ownHost` is the advertised host, if there is one. */
export function bucketOfHost(host: string, ownHost: string): string | undefined {
  const nameOf = (text: string): string => text.replace(/:\d+$/, '').toLowerCase();
  const name = nameOf(host);
  const domains = [nameOf(ownHost), ...DOMAINS];
  if (domains.includes(name)) return undefined;
  const domain = domains.find((one) => one !== '' && name.endsWith(`.${one}`));
  const subdomain = domain === undefined ? undefined : name.slice(0, -domain.length - 1);
  return BEFORE_S3.exec(name)?.[1] ?? (SERVICE_HOST.test(subdomain ?? '') ? undefined : subdomain);
}

/** Undefined for a request that names no bucket. */
export function addressOf(request: RequestLine, ownHost: string): S3Address | undefined {
  const path = pathOf(request.url);
  const query = new URLSearchParams(request.url.slice(path.length));
  const hosted = bucketOfHost(request.header('host') ?? '', ownHost);
  if (hosted !== undefined) return { bucket: hosted, key: unescape(path.slice(1)), query };
  const [, bucket = '', ...key] = path.split('/');
  return bucket === '' ? undefined : { bucket: unescape(bucket), key: unescape(key.join('/')), query };
}
