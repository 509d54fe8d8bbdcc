// What `NATS_PARTITIONS` means for a cluster that exists.
import { BrokerError } from '../../core/errors.ts';
import type { Config } from '../settings.ts';

/**
 * A cluster keeps the partitions that it has, so the files that deploy a new cluster also fit an older one with more. A node with one
 * partition is assembled differently before it joins, so it cannot serve more.
 */
export function keepingPartitions(config: Config, existing: number): Config {
  const { nats } = config;
  if (nats.partitions === 1 || nats.partitions >= existing) return config;
  return { ...config, nats: { ...nats, partitions: existing } };
}

/** Rejects too low a partition count, with which the other partitions' channels would seem to be gone. */
export function requirePartitions({ nats }: Config, count: number): void {
  if (count <= nats.partitions) return;
  throw new BrokerError(
    'precondition',
    `NATS_PARTITIONS: the cluster ${nats.name} has ${count} partitions, and that cannot be lowered to ${nats.partitions}. Set it to ${count} or more`,
  );
}
