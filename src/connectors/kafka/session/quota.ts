import type { Direction, Quota } from '../../kit/quotas/quota.ts';
import type { Call } from './handler.ts';

/** For the users and client ids in quotas. */
export const QUOTA_NAME_CHARS_MAX = 384;

export function quotaOf({ shared, client, clientId }: Call, direction: Direction): Quota | undefined {
  return shared.quotas?.of(client.clientId, clientId.slice(0, QUOTA_NAME_CHARS_MAX + 1), direction);
}

/** Runs a fetch within its client's `consumer_byte_rate`. It gets at most one second's worth, so that the next request does not time out. */
export async function fetchWithinQuota<
  Request extends { readonly maxBytes: number },
  Partition extends { readonly records?: Uint8Array | readonly Uint8Array[] | null | undefined },
>(call: Call, request: Request, read: (request: Request) => Promise<Partition[]>): Promise<Partition[]> {
  const quota = quotaOf(call, 'receive');
  if (quota === undefined) return read(request);
  await call.connection.pauseBeforeFirst('receive', quota);
  const partitions = await read({ ...request, maxBytes: Math.min(request.maxBytes, quota.bytesPerSecond) });
  const bytes = partitions
    .flatMap(({ records }) => records ?? [])
    .reduce((sum, { length }) => sum + length, 0);
  call.connection.mute(quota.charge({ messages: 0, bytes }));
  return partitions;
}
