import type { RegistryView } from '../../../core/registry/types.js';
import { CONSUMER, type StoredMember } from '../groups/classic/member.js';
import { keyPrefixOf, OFFSETS_KIND, offsetsOfGroup, type CommittedOffset } from '../groups/offsets.js';
import { GROUP_KIND, storedGroup, type GroupRecord, type StoredGroup } from '../groups/stored-groups.js';
import { decodeAssignment } from '../wire/consumer-protocol.js';

/** What the admin API shows of a stored group. */
export interface GroupStats {
  readonly id: string;
  readonly record: GroupRecord;
  readonly memberCount: number;
  readonly assignedTopics: readonly string[];
  readonly offsets: readonly Pick<CommittedOffset, 'topic' | 'partition' | 'offset' | 'committedAt'>[];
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
      return assignedTopics(storedGroup(registry, id));
    },
    get offsets() {
      return offsetsOfGroup(registry, id);
    },
  };
}

/** The topics of a classic group that has not committed yet. */
function assignedTopics({ record, members }: StoredGroup): string[] {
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
