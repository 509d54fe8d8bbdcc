import type { RegistryView } from '../../../core/registry/types.ts';
import { committedOffset, type GroupCommit } from './offsets.ts';

/** After a longer pause, a commit no longer continues the earlier ones. */
const COMMIT_PAUSE_MS_MAX = 60_000;

/**
 * Kafka has no request for a reset. A commit counts as one if it goes backwards, or if it comes from outside the group and does not
 * continue the same client's commits, as those of a consumer that assigns its own partitions do.
 */
export function isReset(
  registry: RegistryView,
  { groupId, memberId, clientId, offsets }: GroupCommit & { readonly memberId: string },
  now: number,
): boolean {
  return offsets.some((one) => {
    const last = committedOffset(registry, groupId, one);
    if (last === undefined) return memberId === '';
    if (one.offset <= last.offset) return one.offset < last.offset;
    const isRecent = now - last.committedAt < COMMIT_PAUSE_MS_MAX;
    return memberId === '' && !(isRecent && last.clientId === clientId);
  });
}
