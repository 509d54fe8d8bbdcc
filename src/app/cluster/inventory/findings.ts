import { createHash } from 'node:crypto';
import type { Problem } from '../../../cluster/problems.ts';
import type { JournalContents } from '../../../journal/jetstream/contents.ts';
import type { JournalNames } from '../../../journal/jetstream/names.ts';
import type { PartitionRecord } from './records.ts';

/** Why a partition's streams must not be served. */
export interface Finding {
  readonly kind: 'missing' | 'foreign' | 'stale';
  readonly found: string;
}

const CLUSTER_ID_DIGITS = 12;

export function newClusterId(nodeId: string): number {
  return createHash('sha256')
    .update(nodeId)
    .digest()
    .readUIntBE(0, CLUSTER_ID_DIGITS / 2);
}

export function formatClusterId(cluster: number): string {
  return cluster.toString(16).padStart(CLUSTER_ID_DIGITS, '0');
}

/** Compares what the streams hold with what the bucket records, and with each other. */
export function compare(
  names: JournalNames,
  contents: JournalContents,
  record: PartitionRecord,
): Finding | undefined {
  if (record.repair !== undefined) return { kind: 'stale', found: 'accepting its loss has not finished' };
  const streams = [
    { ...contents.checkpoints, name: names.checkpoints, reached: record.checkpoints },
    { ...contents.journal, name: names.stream, reached: Math.max(record.journal, contents.checkpointedSeq) },
  ];
  for (const { name, cluster = record.cluster } of streams) {
    if (cluster === record.cluster) continue;
    const owners = `${formatClusterId(cluster)}, not to ${formatClusterId(record.cluster)}`;
    return { kind: 'foreign', found: `the NATS stream ${name} belongs to cluster ${owners}` };
  }
  for (const { name, isEmpty, lastSeq, reached } of streams) {
    if (isEmpty && reached > 0)
      return {
        kind: 'missing',
        found: `the NATS stream ${name} is empty, but had reached sequence ${reached}`,
      };
    if (lastSeq < reached)
      return {
        kind: 'stale',
        found: `the NATS stream ${name} ends at sequence ${lastSeq}, but had reached ${reached}`,
      };
  }
  if ((contents.identity?.generation ?? Infinity) < record.generationMin)
    return { kind: 'stale', found: 'its NATS streams are from before a loss that was accepted' };
  return undefined;
}

export function problemOf(partition: number, { kind, found }: Finding): Problem {
  return {
    code: `partition-${kind}`,
    message: `Partition ${partition} is not served: ${found}. Restore its streams, and it resumes by itself. To go on without the lost data, run: polymq cluster accept-loss ${partition}`,
  };
}
