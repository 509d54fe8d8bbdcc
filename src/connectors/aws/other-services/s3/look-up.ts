import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { signingKey } from '../../wire/signing-key.ts';
import type { Upstream } from '../upstream.ts';
import { encodeUriStrictly } from '../../../../base/percent.ts';

const ALGORITHM = 'AWS4-HMAC-SHA256';
const EMPTY_HASH = hash('sha256', '', 'hex');

/** How Polymq signs its own requests to the endpoint. */
export interface Signer {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly region: string;
  /** Unix ms, in real time. */
  readonly now: number;
}

/** Makes a HeadBucket request, or with a key a HeadObject request. */
export async function lookUp(
  upstream: Upstream,
  { accessKeyId, secretAccessKey, region, now }: Signer,
  {
    bucket,
    key,
    versionId,
  }: { readonly bucket: string; readonly key?: string; readonly versionId?: string | undefined },
): Promise<IncomingMessage> {
  const path = `/${[bucket, ...(key?.split('/') ?? [])].map(encodeUriStrictly).join('/')}`;
  const query = versionId === undefined ? '' : `versionId=${encodeUriStrictly(versionId)}`;
  const time = new Date(now).toISOString().replace(/[-:]|\.\d+/g, '');
  const date = time.slice(0, 8);
  const scope = `${date}/${region}/s3/aws4_request`;
  const signed = Object.entries({
    host: upstream.url.host,
    'x-amz-content-sha256': EMPTY_HASH,
    'x-amz-date': time,
  });
  const names = signed.map(([name]) => name).join(';');
  // Unlike other services, S3 signs the path as it is sent.
  const canonical = ['HEAD', path, query, ...signed.map((header) => header.join(':')), '', names, EMPTY_HASH];
  const signature = signingKey(secretAccessKey, { date, region, service: 's3' }).sign(
    [ALGORITHM, time, scope, hash('sha256', canonical.join('\n'), 'hex')].join('\n'),
  );
  const authorization = `${ALGORITHM} Credential=${accessKeyId}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
  const url = query === '' ? path : `${path}?${query}`;
  const headers = [...signed.flat(), 'authorization', authorization];
  return (await upstream.call({ method: 'HEAD', url, headers })).response;
}
