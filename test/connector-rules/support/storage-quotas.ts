import type { Reachable } from './clients.ts';

export const QUOTA_BYTES = 10_000;
/** Two of these fill a quota. */
export const LARGE = 'x'.repeat(5_000);

/** A quota for each name, which covers every channel that contains it. */
export function quotasFor(names: readonly string[]) {
  return names.map((name) => ({ name, channels: [`*${name}*`], bytes: QUOTA_BYTES }));
}

export async function usedBytes(broker: Reachable, quota: string): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${broker.address('api').port}/metrics`)).text();
  return Number(new RegExp(`polymq_storage_quota_used_bytes{quota="${quota}"} (\\S+)`).exec(metrics)?.[1]);
}
