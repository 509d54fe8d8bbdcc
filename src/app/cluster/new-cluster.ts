/** What `NATS_INITIAL_NODES` means for a cluster that is being created. It changes nothing in an existing one (docs/adr/0103). */
import type { NatsConnection } from '@nats-io/transport-node';
import { partitionsFor } from '../../cluster/partitions/counts.ts';
import { natsStreamNames, partitionCount } from '../../journal/jetstream/index.ts';
import type { Config } from '../settings.ts';
import { openRecords } from './inventory/records.ts';
import { bucketName } from './streams.ts';

export function plansForGrowth({ nats }: Config): boolean {
  return nats.initialNodes > 0 && nats.partitions > 1;
}

/** The configuration with the partitions that a new cluster gets. */
export function asNewCluster(config: Config): Config {
  if (!plansForGrowth(config)) return config;
  const { nats } = config;
  const partitions = Math.max(nats.partitions, partitionsFor(nats.initialNodes));
  return { ...config, nats: { ...nats, partitions } };
}

/** Like `asNewCluster`, if the cluster has never had a leader. Another node may have created some of its streams already. */
export async function unlessClusterExists(nc: NatsConnection, config: Config): Promise<Config> {
  if (!plansForGrowth(config)) return config;
  const bucket = bucketName(config);
  const streams = await natsStreamNames(nc);
  const records = streams.includes(`KV_${bucket}`) ? await openRecords(nc, bucket) : undefined;
  const record = await records?.cluster.read();
  const isNew =
    record === undefined ? partitionCount(config.nats.name, streams) === 0 : record.isNew === true;
  return isNew ? asNewCluster(config) : config;
}
