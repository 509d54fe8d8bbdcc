/* What the clients on the AWS SDK share. */
import { setMaxListeners } from 'node:events';
import { Agent } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import type { Endpoint } from './client.ts';
import { addressOf, Lifetime } from './parts.ts';

export const ACCOUNT = '000000000000';
export const BATCH_MAX = 10;
const REGION = 'us-east-1';
const UNAVAILABLE = 503;

export const arnOf = (service: string, name: string): string =>
  `arn:aws:${service}:${REGION}:${ACCOUNT}:${name}`;

export type AwsSession = ReturnType<typeof openAws>;

/** A pool of connections, and the configuration that makes an SDK client use it. */
export function openAws(endpoint: Endpoint, signal?: AbortSignal) {
  const { authority: ca, login } = endpoint;
  const { host, port } = addressOf(endpoint, { listener: 'aws' });
  const lifetime = new Lifetime(signal);
  const httpAgent = new Agent({ keepAlive: true });
  const httpsAgent = new TlsAgent({ keepAlive: true, ca, servername: 'localhost' });
  const requests = new AbortController();
  setMaxListeners(0, requests.signal);
  lifetime.onEnd(() => {
    requests.abort();
    httpAgent.destroy();
    httpsAgent.destroy();
  });
  const call: { readonly abortSignal: AbortSignal } = { abortSignal: requests.signal };
  return {
    // With a region, credentials and a defaults mode, the SDK does not look for a metadata server.
    config: {
      endpoint: `${ca === undefined ? 'http' : 'https'}://${host}:${port}`,
      region: REGION,
      credentials: {
        accessKeyId: login?.user ?? 'test',
        secretAccessKey: login?.signingKey ?? login?.token ?? 'test',
      },
      systemClockOffset: endpoint.clockOffsetMs ?? 0,
      defaultsMode: 'legacy' as const,
      maxAttempts: 1,
      requestHandler: { httpAgent, httpsAgent },
    },
    /** The options of every call. */
    call,
    cut: lifetime.cut,
  };
}

/** Makes one request for each ten entries, and rejects if an entry fails. */
export async function inBatches<T>(
  entries: readonly T[],
  request: (
    batch: (T & { Id: string })[],
  ) => Promise<{ Failed?: { SenderFault: boolean | undefined }[] | undefined }>,
): Promise<void> {
  for (let first = 0; first < entries.length; first += BATCH_MAX) {
    const batch = entries.slice(first, first + BATCH_MAX).map((entry, i) => ({ ...entry, Id: String(i) }));
    const { Failed = [] } = await request(batch);
    if (Failed.length === 0) continue;
    const httpStatusCode = Failed.some(({ SenderFault }) => SenderFault) ? 400 : UNAVAILABLE;
    throw Object.assign(new Error(`Entries failed: ${JSON.stringify(Failed)}`), {
      $metadata: { httpStatusCode },
    });
  }
}

export function isRetryableInAws(error: unknown): boolean {
  const { $metadata, code } = error as { $metadata?: { httpStatusCode?: number }; code?: string };
  const status = $metadata?.httpStatusCode;
  if (status === undefined) return !/MD5|Checksum/.test(String(error));
  return status === UNAVAILABLE || code === 'ECONNRESET';
}
