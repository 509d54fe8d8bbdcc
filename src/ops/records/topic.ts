import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import type { RecordFormat } from '../../connectors/kit/resources/partitions.ts';
import { labelOf, type ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { requireNeeds } from '../../connectors/kit/access/declarations.ts';
import { READ_RECORDS } from '../api/security/rights.ts';

/** A topic with partitions, as one client reads it. */
export interface PartitionedTopic {
  readonly resource: Resource;
  readonly logs: readonly ChannelName[];
  readonly format: RecordFormat;
  readonly decoders: readonly BodyDecoder[];
  /** It checks the access rules. */
  readonly broker: Broker;
}

/** A partition's committed records lie at the offsets from `start` up to, but not including, `end`. */
export interface Partition {
  readonly number: number;
  readonly log: ChannelName;
  readonly start: number;
  readonly end: number;
}

/** Throws unless the resource has partitions and the client may read it. */
export function partitionedTopic(
  manager: ResourceManager,
  client: Client,
  resource: Resource,
): PartitionedTopic {
  const format = manager.collection(resource.kind).records;
  const logs = resource.partitions?.();
  if (format === undefined || logs === undefined)
    throw new BrokerError(
      'invalid-argument',
      `Cannot read the records of ${labelOf(resource)}: it has no partitions.`,
    );
  requireNeeds(client, READ_RECORDS.each.topic, resource.channel);
  return { resource, logs, format, decoders: manager.decodersFor(client), broker: client.broker };
}

/** The partitions with these numbers, or all of them. */
export async function partitionsOf(
  { resource, logs, broker }: PartitionedTopic,
  numbers: Iterable<number> = logs.keys(),
): Promise<Partition[]> {
  const chosen = [...numbers].map((number) => {
    const log = logs[number];
    if (log !== undefined) return { number, log };
    throw new BrokerError(
      'invalid-argument',
      `There is no partition ${number} in ${labelOf(resource)}. It has ${logs.length}, numbered from 0.`,
    );
  });
  await broker.refresh(chosen.map(({ log }) => log));
  return chosen.map(({ number, log }) => {
    const stats = broker.logStats(log);
    if (stats === undefined) throw new BrokerError('not-found', `The ${labelOf(resource)} was deleted.`);
    const start = stats.firstSequence - 1;
    return { number, log, start, end: Math.max(start, stats.lastSequence) };
  });
}

/** The offset of the first record whose timestamp is at least `time`, or else the end. */
export async function offsetAt(
  { format, broker }: PartitionedTopic,
  { log, end }: Partition,
  time: number,
): Promise<number> {
  return Math.min((await format.offsetAt(broker.batches, log, time)) ?? end, end);
}
