import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { Refusal, type Send } from '../../support/uniform-clients/kafka-requests.ts';
import type { Register } from './books.ts';
import type { ActorParts } from './producers.ts';
import { PARTITIONS, TOPIC } from './topic.ts';

const REJOIN: ReadonlySet<number> = new Set([
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  // A JoinGroup that was delayed has replaced this member.
  ErrorCode.FENCED_INSTANCE_ID,
]);

/** A static member of the group `readers`. Every round resumes at the offset that the coordinator reports, so that a lost commit shows. */
export function groupConsumer(
  { name, topic, books }: ActorParts,
  registers: readonly Register[],
): () => Promise<void> {
  const member = { groupId: 'readers', groupInstanceId: name, memberId: '', generationId: -1 };
  const coordinator = { group: member.groupId };
  let assigned: number[] | undefined;

  const join = async (send: Send): Promise<number[]> => {
    const { memberId, generationId, members } = await send('JoinGroup', 5, {
      ...member,
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'ledger',
      protocols: [{ name: 'round-robin' }],
    });
    Object.assign(member, { memberId, generationId });
    const assignments = members.map((one, i) => ({
      memberId: one.memberId,
      assignment: Uint8Array.from(PARTITIONS.filter((partition) => partition % members.length === i)),
    }));
    return [...(await send('SyncGroup', 3, { ...member, assignments })).assignment];
  };

  const consume = async (partition: number): Promise<void> => {
    const register = registers[partition]!;
    const offset = await register.observe(() => topic.fetchOffset(member.groupId, partition));
    const read = await topic.read(partition, Math.max(offset, 0));
    books.reads.push(read);
    await topic.at(coordinator, async (send) => {
      const confirm = register.committing(read.to);
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: partition, committedOffset: read.to }] }];
      await send('OffsetCommit', 8, { ...member, generationIdOrMemberEpoch: member.generationId, topics });
      confirm();
    });
  };

  return async () => {
    try {
      assigned ??= await topic.at(coordinator, join);
      await topic.at(coordinator, (send) => send('Heartbeat', 3, member));
      for (const partition of assigned) await consume(partition);
    } catch (error) {
      if (!(error instanceof Refusal && REJOIN.has(error.code))) throw error;
      if (error.code === ErrorCode.UNKNOWN_MEMBER_ID || error.code === ErrorCode.FENCED_INSTANCE_ID)
        member.memberId = '';
      assigned = undefined;
    }
  };
}
