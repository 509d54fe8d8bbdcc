// An operator's pause of a group. A fetch does not name its group, so the pause works by assigning the members no partitions.
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { CONSUMER } from './classic/member.ts';
import type { Group } from './group.ts';
import { GROUP_KIND, type GroupRecord } from './stored-groups.ts';
import type { Batch } from './writer.ts';

/** Kafka Streams also lists the partitions in its assignor's own data, and fails if the two differ. */
const STREAMS_ASSIGNOR = 'stream';

/** False if the members' assignments are more than a list of partitions. */
export function canBePaused({ type, protocolType, protocol }: GroupRecord): boolean {
  return type !== 'classic' || ([CONSUMER, ''].includes(protocolType) && protocol !== STREAMS_ASSIGNOR);
}

export function requirePausable({ record, summary: { groupId } }: Group): void {
  if (!canBePaused(record))
    throw new KafkaError(
      ErrorCode.INVALID_REQUEST,
      `Cannot pause group '${groupId}': its members are Kafka Streams or Kafka Connect workers, which assign their work themselves. Pause the application with its own API.`,
    );
}

/** Whether the group is paused and no member has a partition any more, so that no commit can undo a reset of its offsets. */
export function isAtRest(group: Group): boolean {
  if (group.record.pausedAt === undefined || group.record.type === 'share') return false;
  const { state, members } = group.describe();
  return state === 'Stable' && members.every(({ assignment }) => assignment.length === 0);
}

/** Only the pause is written, because the rest of the group may be in the middle of a rebalance. */
export async function setPausedAt(
  group: Group,
  pausedAt: number | undefined,
  write: (fill: (batch: Batch) => void) => Promise<void>,
): Promise<void> {
  const { groupId: key } = group.summary;
  const { record } = group;
  group.setPausedAt(pausedAt);
  try {
    await write((batch) => {
      const stored = (batch.get(GROUP_KIND, key) as GroupRecord | undefined) ?? record;
      batch.add({ do: 'put', kind: GROUP_KIND, key, value: { ...stored, pausedAt } });
    });
  } catch (error) {
    group.setPausedAt(record.pausedAt);
    throw error;
  }
}
