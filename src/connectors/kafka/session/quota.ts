import type { Direction, Quota } from '../../kit/quotas/quota.js';
import type { Call } from './handler.js';

/** For the users and client ids in quotas. */
export const QUOTA_NAME_CHARS_MAX = 384;

export function quotaOf({ shared, client, clientId }: Call, direction: Direction): Quota | undefined {
  return shared.quotas?.of(client.clientId, clientId.slice(0, QUOTA_NAME_CHARS_MAX + 1), direction);
}

/**
 * Runs a fetch within its client's `consumer_byte_rate`, and returns the response's throttle time. `read` returns the bytes that it has
 * read. It gets at most one second's worth, so that the client's next request does not time out.
 */
export async function fetchWithinQuota(
  call: Call,
  maxBytes: number,
  read: (maxBytes: number) => Promise<number>,
): Promise<number> {
  const { connection } = call;
  const quota = quotaOf(call, 'receive');
  if (quota !== undefined) await connection.pauseBeforeFirst('receive', quota);
  const bytes = await read(Math.min(maxBytes, quota?.bytesPerSecond ?? Infinity));
  connection.mute(quota?.charge({ messages: 0, bytes }) ?? 0);
  return connection.throttleTimeMs;
}
