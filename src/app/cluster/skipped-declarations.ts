// Shows on every node which declarations the controller's leader could not apply.
import type { Member, MemberAbout } from '../../cluster/contract.ts';
import type { ClusterStatus } from '../../ops/cluster-status.ts';
import type { Skipped } from '../../ops/declarations/types.ts';

/** The declarations that the leader names in its status and its metrics. */
export const LISTED_MAX = 100;
/** A heartbeat must fit into the lowest `max_payload`, 4 KiB, so it carries only the first few, with shortened texts. */
const HEARTBEAT = { bytesMax: 800, placeChars: 120, reasonChars: 200 } as const;

type SkippedStatus = NonNullable<ClusterStatus['skippedDeclarations']>;

/** What this node skips or, if it does not lead, what the leader's last heartbeat says. */
export function skippedStatus(
  own: readonly Skipped[],
  self: string,
  members: readonly Member[],
): SkippedStatus | undefined {
  if (own.length > 0) return { node: self, count: own.length, declarations: own.slice(0, LISTED_MAX) };
  const leader = members.find(({ id, about }) => id !== self && about?.['skipped'] !== undefined);
  return leader && { ...(JSON.parse(String(leader.about?.['skipped'])) as SkippedStatus), node: leader.id };
}

export function aboutSkipped(own: readonly Skipped[]): MemberAbout {
  if (own.length === 0) return {};
  let bytes = 0;
  const first = own
    .slice(0, LISTED_MAX)
    .map(({ place, reason }) => ({
      place: place.slice(0, HEARTBEAT.placeChars),
      reason: reason.slice(0, HEARTBEAT.reasonChars),
    }))
    .filter((one) => (bytes += Buffer.byteLength(JSON.stringify(one))) <= HEARTBEAT.bytesMax);
  return { skipped: JSON.stringify({ count: own.length, declarations: first }) };
}
