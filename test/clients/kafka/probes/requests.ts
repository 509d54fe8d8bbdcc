import { buildBatch, type BatchOptions } from '../../../../src/connectors/kafka/wire/batch/build.ts';
import type { ApiName, Requests } from '../../../../src/connectors/kafka/wire/codec.ts';
import type { Sparse } from '../../../../src/connectors/kafka/wire/schema.ts';
import type { Dialogue } from '../probe.ts';

export type Fields<Name extends ApiName> = Sparse<Requests[Name]>;

/** A batch with one record for each timestamp. */
export function batchAt(timestamps: readonly number[], options?: BatchOptions): Buffer {
  return buildBatch(
    timestamps.map((timestamp) => ({ timestamp, value: Buffer.from('v') })),
    options,
  );
}

export function producing(name: string, records: Uint8Array | null, index = 0): Fields<'Produce'> {
  return {
    transactionalId: null,
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name, partitionData: [{ index, records }] }],
  };
}

export function fetching(topic: string, fetchOffset: number, fields: object = {}): Fields<'Fetch'> {
  return { topics: [{ topic, partitions: [{ fetchOffset, partitionMaxBytes: 10_000, ...fields }] }] };
}

export function listing(name: string, timestamp: number, fields: object = {}): Fields<'ListOffsets'> {
  return { replicaId: -1, topics: [{ name, partitions: [{ timestamp, ...fields }] }] };
}

export function committing(name: string, committedOffset = 1, fields: object = {}) {
  return {
    groupId: name,
    topics: [{ name, partitions: [{ partitionIndex: 0, committedOffset, ...fields }] }],
  };
}

export function askOffsets(d: Dialogue, label: string, fields: object = {}, requireStable = false) {
  const groups = [{ groupId: d.name, topics: [{ name: d.name, partitionIndexes: [0] }], ...fields }];
  return d.ask(label, 'OffsetFetch', 9, { groups, requireStable });
}

export function joining(groupId: string, fields: Fields<'JoinGroup'> = {}): Fields<'JoinGroup'> {
  // A subscription of version 0, to no topic and without user data.
  const protocols = [{ name: 'range', metadata: Buffer.from('000000000000ffffffff', 'hex') }];
  return {
    groupId,
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 300_000,
    protocolType: 'consumer',
    protocols,
    ...fields,
  };
}

/** Makes a stable classic group with one member. */
export async function joinAlone(d: Dialogue) {
  const { memberId, generationId } = await d.call('JoinGroup', 3, joining(d.name));
  const member = { groupId: d.name, memberId, generationId };
  await d.call('SyncGroup', 3, member);
  return member;
}

export function subscribing(
  groupId: string,
  fields: Fields<'ConsumerGroupHeartbeat'> = {},
): Fields<'ConsumerGroupHeartbeat'> {
  return {
    groupId,
    memberId: 'first',
    rebalanceTimeoutMs: 300_000,
    subscribedTopicNames: [groupId],
    topicPartitions: [],
    ...fields,
  };
}
