import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { StoppedParts } from '../../core/recovery/stopped-state.ts';
import type { Journal } from '../../core/ports/journal.ts';

/** The journals of a cluster that no node serves. */
export interface StoppedCluster {
  readonly partitions: number;
  /**
   * Opens a partition's journal, which may have been opened and closed before. The provider of this object closes the
   * journals that are left open.
   */
  open(partition: number): Promise<Journal>;
  readonly clock: Clock;
  readonly log: Log;
}

/** Opens the journals of all partitions, the controller's first. */
export async function openAll(cluster: StoppedCluster): Promise<StoppedParts[]> {
  const { clock, log } = cluster;
  const stores: StoppedParts[] = [];
  for (let partition = 0; partition < cluster.partitions; partition++)
    stores.push({ journal: await cluster.open(partition), clock, log });
  return stores;
}
