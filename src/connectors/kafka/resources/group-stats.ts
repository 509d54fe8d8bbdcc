import type { RegistryView } from '../../../core/registry/types.ts';
import { CONSUMER, type StoredMember } from '../groups/classic/member.ts';
import type { StoredMember as ConsumerMember } from '../groups/consumer/member.ts';
import { keyPrefixOf, OFFSETS_KIND, offsetsOfGroup, type CommittedOffset } from '../groups/offsets.ts';
import { GROUP_KIND, storedGroup, type GroupRecord, type StoredGroup } from '../groups/stored-groups.ts';
import { decodeAssignment } from '../wire/consumer-protocol.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { describeWindows, sharedTopicsOf } from '../groups/share/windows.ts';

/** What the admin API shows of a stored group. */
export interface GroupStats {
  readonly id: string;
  readonly record: GroupRecord;
  readonly memberCount: number;
  readonly assignedTopics: readonly string[];
  readonly offsets: readonly (Pick<CommittedOffset, 'topic' | 'partition' | 'offset' | 'committedAt'> & {
    readonly finished?: number;
  })[];
}

export function isStored(registry: RegistryView, id: string): boolean {
  const [offset] = registry.scan(OFFSETS_KIND, '', keyPrefixOf(id));
  return offset !== undefined || registry.get(GROUP_KIND, id) !== undefined;
}

/** Each figure is read when it is used. */
export function readGroupStats(registry: RegistryView, id: string): GroupStats {
  return {
    id,
    get record() {
      return storedGroup(registry, id).record;
    },
    get memberCount() {
      return storedGroup(registry, id).members.length;
    },
    get assignedTopics() {
      const group = storedGroup(registry, id);
      return [...assignedTopics(group), ...sharedTopicsOf(registry, group.record).map(({ name }) => name)];
    },
    get offsets() {
      return offsetsOfGroup(registry, id);
    },
  };
}

/** A share group's offsets are the starts of its windows, which the leaders of the logs have. */
export async function withShareOffsets(
  { batches, registry }: Broker,
  group: GroupStats,
  source?: string,
): Promise<GroupStats> {
  const topics = sharedTopicsOf(registry, group.record).filter(({ name }) => name === (source ?? name));
  const windows = await describeWindows(batches, group.id, topics);
  const offsets = windows.map(({ topic, partition, start, changedAt, finished }) => ({
    topic,
    partition,
    offset: start,
    committedAt: changedAt,
    finished,
  }));
  return { ...group, offsets };
}

export function shareGroupsIn(registry: RegistryView, onlyId: string | undefined): GroupStats[] {
  const entries =
    onlyId === undefined
      ? registry.list<GroupRecord>(GROUP_KIND)
      : [registry.get<GroupRecord>(GROUP_KIND, onlyId) ?? []].flat();
  return entries.flatMap(({ key, value }) => (value.type === 'share' ? readGroupStats(registry, key) : []));
}

/** The topics that the members read, whether or not they have committed. */
function assignedTopics({ record, members }: StoredGroup): string[] {
  if (record.type === 'consumer')
    return (members as readonly ConsumerMember[]).flatMap(({ profile }) => [
      ...profile.topicNames,
      ...profile.regexTopics,
    ]);
  if (record.type !== 'classic' || record.protocolType !== CONSUMER) return [];
  return (members as readonly StoredMember[]).flatMap(({ assignment }) => {
    try {
      return decodeAssignment(Buffer.from(assignment, 'base64')).assignedPartitions.map(({ topic }) => topic);
    } catch {
      // Clients may put any bytes there.
      return [];
    }
  });
}
