// A list of groups needs all their offsets, so these travel between nodes as arrays of numbers.
import { inSlices } from '../../../base/slices.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { ReaderQuery } from '../../kit/resources/partitions.ts';
import { storedGroupIds } from '../groups/stored-groups.ts';
import { readGroupStats, isStored, type GroupStats } from '../resources/group-stats.ts';

const NUMBERS_PER_OFFSET = 3;

export interface PackedGroup extends Omit<GroupStats, 'offsets'> {
  /** By topic: the partition, offset and time of each commit. */
  readonly offsets: ReadonlyMap<string, readonly number[]>;
}

export async function packGroups(registry: RegistryView, query: ReaderQuery): Promise<PackedGroup[]> {
  const { source, isForCount = false } = query;
  const groups: PackedGroup[] = [];
  await inSlices(query.id === undefined ? storedGroupIds(registry) : [query.id], (id) => {
    if (!isStored(registry, id)) return;
    const stats = readGroupStats(registry, id);
    const offsets = new Map<string, number[]>();
    for (const { topic, partition, offset, committedAt } of isForCount ? [] : stats.offsets)
      offsets.getOrInsert(topic, []).push(partition, offset, committedAt);
    const { record, memberCount, assignedTopics } = stats;
    if (source === undefined || offsets.has(source) || assignedTopics.includes(source))
      groups.push({ id, record, memberCount, assignedTopics, offsets });
  });
  return groups;
}

export function unpackGroup({ offsets: packed, ...rest }: PackedGroup): GroupStats {
  return {
    ...rest,
    get offsets() {
      const offsets: GroupStats['offsets'][number][] = [];
      for (const [topic, numbers] of packed)
        for (let at = 0; at < numbers.length; at += NUMBERS_PER_OFFSET) {
          const [partition = 0, offset = 0, committedAt = 0] = numbers.slice(at, at + NUMBERS_PER_OFFSET);
          offsets.push({ topic, partition, offset, committedAt });
        }
      return offsets;
    },
  };
}
