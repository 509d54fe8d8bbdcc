import type { FetchedOffset } from '../../groups/operations.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { channelOf } from '../../topics/names.ts';
import { ErrorCode } from '../../wire/errors.ts';
import type {
  OffsetFetchRequestTopic,
  OffsetFetchResponseGroup,
  OffsetFetchResponsePartitions,
} from '../../wire/gen/messages.ts';
import { withGroup } from './group-call.ts';
import { isRefused } from '../../session/rights.ts';

/** One request may repeat a group or a partition, so the offsets in its response are limited, with their metadata. */
const RESPONSE_CHARS_MAX = 32 * 2 ** 20;
const OFFSET_CHARS = 32;

interface GroupToFetch {
  readonly groupId: string;
  readonly memberId: string | null;
  readonly memberEpoch: number;
  readonly topics: readonly OffsetFetchRequestTopic[] | null;
}

export const offsetFetch: Handler<'OffsetFetch'> = {
  versions: [0, 9],
  async handle({ groupId, topics, groups, requireStable }, call) {
    const budget = { chars: RESPONSE_CHARS_MAX };
    if (call.version >= 8) {
      const results = [];
      for (const group of groups) results.push(await fetchGroup(group, requireStable, call, budget));
      return { groups: results };
    }
    const result = await fetchGroup(
      { groupId, memberId: null, memberEpoch: -1, topics },
      requireStable,
      call,
      budget,
    );
    const { errorCode } = result;
    // These versions have an error code only for each partition.
    return call.version < 2 && errorCode !== undefined
      ? { topics: refused(topics ?? [], errorCode) }
      : result;
  },
};

async function fetchGroup(
  { topics, ...member }: GroupToFetch,
  requireStable: boolean,
  call: Call,
  budget: { chars: number },
): Promise<OffsetFetchResponseGroup> {
  const { groupId } = member;
  const tooLarge = { errorCode: ErrorCode.INVALID_REQUEST };
  const sees = ({ name }: { readonly name: string }): boolean => call.client.sees('log', channelOf(name));
  const result = await withGroup(call, groupId, async () => {
    if (budget.chars < 0) return tooLarge;
    const partitions = topics
      ?.filter(sees)
      .flatMap(({ name, partitionIndexes }) =>
        [...new Set(partitionIndexes)].map((partition) => ({ topic: name, partition })),
      );
    const offsets = await call.shared.groups.fetchOffsets({
      ...member,
      partitions: partitions ?? null,
      requireStable,
    });
    for (const { metadata } of offsets) budget.chars -= OFFSET_CHARS + metadata.length;
    if (budget.chars < 0) return tooLarge;
    const hidden = refused(
      topics?.filter(({ name }) => isRefused(call, 'topic', name)) ?? [],
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    );
    return { topics: [...byTopic(offsets).filter(sees), ...hidden] };
  });
  return { groupId, ...result };
}

function byTopic(
  offsets: readonly FetchedOffset[],
): { name: string; partitions: OffsetFetchResponsePartitions[] }[] {
  const topics = new Map<string, OffsetFetchResponsePartitions[]>();
  for (const { topic, partition, offset, leaderEpoch, metadata, isUnstable } of offsets) {
    const partitions = topics.getOrInsert(topic, []);
    partitions.push({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch,
      metadata,
      errorCode: isUnstable ? ErrorCode.UNSTABLE_OFFSET_COMMIT : ErrorCode.NONE,
    });
  }
  return Array.from(topics, ([name, partitions]) => ({ name, partitions }));
}

function refused(topics: readonly OffsetFetchRequestTopic[], errorCode: number): ReturnType<typeof byTopic> {
  return topics.map(({ name, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: -1,
      metadata: '',
      errorCode,
    })),
  }));
}
