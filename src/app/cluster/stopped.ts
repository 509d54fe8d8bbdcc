import type { AcquiredLeadership } from '../../cluster/contract.ts';
import { DataMissing } from '../../cluster/join.ts';
import { acquireAll } from '../../cluster/transfer/acquire-all.ts';
import { exportCluster, importCluster, type StoppedCluster } from '../../cluster/transfer/index.ts';
import { BrokerError } from '../../core/errors.ts';
import { mustBeEmpty, type PortableStats } from '../../core/recovery/portable.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { openJetStreamJournal } from '../../journal/jetstream/index.ts';
import { problemOf } from './inventory/findings.ts';
import { joinAsTool } from './join-as-tool.ts';
import { createJournalCache } from './journal-cache.ts';
import type { StoppedStoreParts } from '../store/stopped-store.ts';
import { readStoreFile, readStoreFileStateFirst, writeStoreFile } from '../store/store-file.ts';
import { restoreRouting, targetsBy } from '../store/stored-channels.ts';
import { asNewCluster, plansForGrowth } from './new-cluster.ts';

/** Exports all existing partitions into one file, however many the configuration names. */
export function exportFromNats(parts: StoppedStoreParts, file: string): Promise<PortableStats> {
  // Without `mustExist`, a mistyped name would look like an empty cluster.
  return withCluster(parts, { mustExist: true, partitionsMin: 1 }, (cluster) =>
    writeStoreFile(file, exportCluster(cluster, restoreRouting)),
  );
}

export function importIntoNats(parts: StoppedStoreParts, file: string): Promise<PortableStats> {
  const { ids } = parts;
  const config = asNewCluster(parts.config);
  const { partitions } = config.nats;
  return withCluster(
    { ...parts, config },
    { mustExist: false, partitionsMin: partitions },
    async (cluster, found) => {
      // Check before creating any journal, so that a rejected import leaves the partition count unchanged.
      for (let partition = 0; partition < found; partition++) {
        const journal = await cluster.open(partition);
        await mustBeEmpty(journal);
        await journal.close();
      }
      if (found > partitions) {
        const why = `the cluster has ${found} partitions, and that cannot be lowered. Set it to ${found} or more`;
        throw new BrokerError('precondition', `NATS_PARTITIONS: ${why}`);
      }
      const items = partitions > 1 ? readStoreFileStateFirst(file) : readStoreFile(file);
      return importCluster(cluster, items, {
        targetsBy: (registry) => targetsBy(registry, config),
        plansForGrowth: plansForGrowth(config),
        ids,
      });
    },
  );
}

/** Acquires leadership of all partitions and calls `use`. `found` is how many already had a journal. */
async function withCluster<T>(
  { config, clock, ids, log }: StoppedStoreParts,
  { mustExist, partitionsMin }: { readonly mustExist: boolean; readonly partitionsMin: number },
  use: (cluster: StoppedCluster, found: number) => Promise<T>,
): Promise<T> {
  const cluster = await joinAsTool({ config, clock, ids, log }, mustExist);
  const opened: Journal[] = [];
  const cache = createJournalCache(clock);
  try {
    const { inventory, guard } = cluster;
    const isNew = !mustExist && !inventory.hasJournals;
    const found = isNew ? 0 : inventory.partitionCount;
    const partitions = Math.max(found, partitionsMin);
    const leaderships = await acquireAll(cluster.coordinator, partitions, 2 * config.nats.leaseMs, clock);
    if (isNew) await inventory.startOver();
    const open = async (partition: number): Promise<Journal> => {
      await inventory.grow(partition < found ? found : partitions);
      const { finding } = await inventory.inspect(partition);
      if (finding !== undefined) throw new DataMissing(problemOf(partition, finding).message);
      const leaderEpoch = (leaderships[partition] as AcquiredLeadership).epoch;
      const journal = await openJetStreamJournal({
        ...(await guard.admit({ partition, leaderEpoch })),
        cache,
        clock,
        monotonicMs: () => performance.now(),
        log,
      });
      opened.push(journal);
      return journal;
    };
    return await use({ partitions, open, clock, log }, found);
  } finally {
    await Promise.allSettled(opened.map((journal) => journal.close()));
    await cluster.coordinator.close();
    await cluster.close();
  }
}
