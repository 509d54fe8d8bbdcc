import { readTransactionOutcome } from '../../../src/connectors/kafka/wire/batch/control.js';
import { readBatchHeader, splitBatches } from '../../../src/connectors/kafka/wire/batch/header.js';
import { readRecords } from '../../../src/connectors/kafka/wire/batch/records.js';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.js';
import { PARTITIONS, Refusal, TOPIC, type Client, type Send } from './client.js';
import type { Entry, Read, Register } from './history.js';
import { fetchOffset, type Actor, type ActorParts } from './producers.js';

const REJOIN: ReadonlySet<number> = new Set([
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  // A JoinGroup that was delayed has replaced this member.
  ErrorCode.FENCED_INSTANCE_ID,
]);

/** One `read_committed` Fetch. It drops the batches of aborted transactions as Kafka's consumer does. */
async function readCommitted(
  client: Client,
  partition: number,
  from: number,
): Promise<Read & { readonly end: number }> {
  const topics = [
    { topic: TOPIC, partitions: [{ partition, fetchOffset: from, partitionMaxBytes: 65_536 }] },
  ];
  const request = { isolationLevel: 1, minBytes: 1, maxWaitMs: 20, topics };
  const { responses } = await client.at(partition, (send) => send('Fetch', 12, request));
  const { records, abortedTransactions, highWatermark } = responses[0]!.partitions[0]!;
  const upcoming = [...(abortedTransactions ?? [])];
  const aborting = new Set<number>();
  const entries: Entry[] = [];
  let to = from;
  for (const batch of splitBatches(records)) {
    const { baseOffset, lastOffsetDelta, producerId, isControl, isTransactional } = readBatchHeader(batch);
    to = baseOffset + lastOffsetDelta + 1;
    while ((upcoming[0]?.firstOffset ?? Infinity) < to) aborting.add(upcoming.shift()!.producerId);
    if (isControl && readTransactionOutcome(batch) === 'abort') aborting.delete(producerId);
    if (isControl || (isTransactional && aborting.has(producerId))) continue;
    for (const { offset, value } of readRecords(batch))
      if (offset >= from) entries.push({ offset, value: Buffer.from(value!).toString() });
  }
  return { partition, from, to, entries, end: highWatermark };
}

/** Reads a partition up to its end, which means that it waits for open transactions. */
export async function readAll(client: Client, partition: number): Promise<{ entries: Entry[]; end: number }> {
  const entries: Entry[] = [];
  for (let from = 0; ;) {
    const read = await readCommitted(client, partition, from);
    entries.push(...read.entries);
    if ((from = read.to) === read.end) return { entries, end: from };
  }
}

/** A static member of the group `readers`. Every round resumes at the offset that the coordinator reports, so that a lost commit shows. */
export function groupConsumer({ name, client, history }: ActorParts, registers: readonly Register[]): Actor {
  const member = { groupId: 'readers', groupInstanceId: name, memberId: '', generationId: -1 };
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
    const fetched = await register.observe(() => fetchOffset(client, member.groupId, partition));
    history.fetchedOffsets.push(fetched);
    const read = await readCommitted(client, partition, Math.max(fetched.offset, 0));
    history.reads.push(read);
    await client.at('coordinator', async (send) => {
      const confirm = register.committing(read.to);
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: partition, committedOffset: read.to }] }];
      await send('OffsetCommit', 8, { ...member, generationIdOrMemberEpoch: member.generationId, topics });
      confirm();
    });
  };

  return {
    client,
    async step() {
      try {
        assigned ??= await client.at('coordinator', join);
        await client.at('coordinator', (send) => send('Heartbeat', 3, member));
        for (const partition of assigned) await consume(partition);
      } catch (error) {
        if (!(error instanceof Refusal && REJOIN.has(error.code))) throw error;
        if (error.code === ErrorCode.UNKNOWN_MEMBER_ID || error.code === ErrorCode.FENCED_INSTANCE_ID)
          member.memberId = '';
        assigned = undefined;
      }
    },
  };
}
