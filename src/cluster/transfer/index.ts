import type { IdSource } from '../../base/ids.ts';
import { BrokerError } from '../../core/errors.ts';
import type { PartitionState } from '../../core/recovery/checkpoint.ts';
import {
  exportStates,
  importStates,
  type PortableStats,
  type PortableItem,
} from '../../core/recovery/portable.ts';
import { putEntry } from '../../core/recovery/state-copy.ts';
import { emptyState, recoveredState, type StoppedParts } from '../../core/recovery/stopped-state.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import { ON_CONTROLLER, SPREADS_BY_DEFAULT } from '../../core/ports/placement.ts';
import { FIRST_CHANNEL_ID } from '../catalog/records.ts';
import {
  catalogOf,
  deliverOutboxMessages,
  hasOutboxMessages,
  type RestoreRouting,
} from './outbox-messages.ts';
import { followCatalog, merge } from './merge.ts';
import { spread, type TargetOf } from './spread.ts';
import { openAll, type StoppedCluster } from './stopped-cluster.ts';
import { CLUSTER_FEATURES, useStoreFeature } from '../../core/ports/store-features.ts';
import { KEY_SPACE } from '../keyed/keys.ts';

export type { RestoreRouting, TargetOf, StoppedCluster };

/**
 * Exports all partitions in the format of a single node's store. Pending outbox messages are delivered first, and that
 * is the only write that an export makes.
 */
export async function* exportCluster(
  cluster: StoppedCluster,
  prepare: RestoreRouting,
): AsyncGenerator<PortableItem, PortableStats> {
  let states = await statesOf(cluster);
  if (states.some(hasOutboxMessages)) {
    const catalog = catalogOf(states[CONTROLLER] as PartitionState, cluster.log);
    for (const { core } of states.splice(0)) await core.journal.close();
    await deliverOutboxMessages(cluster, catalog, prepare);
    states = await statesOf(cluster);
    if (states.some(hasOutboxMessages))
      throw new BrokerError(
        'unavailable',
        'Cannot export yet: messages are still being forwarded between partitions. Try again',
      );
  }
  followCatalog(states);
  return yield* exportStates(states, () =>
    merge(states, emptyState((states[CONTROLLER] as PartitionState).core)),
  );
}

async function statesOf(cluster: StoppedCluster): Promise<PartitionState[]> {
  const states: PartitionState[] = [];
  for (const store of await openAll(cluster)) states.push(await recoveredState(store));
  return states;
}

interface ImportOptions {
  /** Derives from the registry which channels must be placed with a given routing target. */
  readonly targetsBy: (registry: RegistryView) => TargetOf;
  /** Whether the cluster gets `SPREADS_BY_DEFAULT`. */
  readonly plansForGrowth: boolean;
  readonly ids: IdSource;
}

/** Imports a store into the empty partitions of a cluster. */
export async function importCluster(
  cluster: StoppedCluster,
  items: AsyncIterable<PortableItem>,
  { targetsBy, ids, plansForGrowth }: ImportOptions,
): Promise<PortableStats> {
  const stores = (await openAll(cluster)) as [StoppedParts, ...StoppedParts[]];
  return importStates(stores, items, (whole, allInFirst) => {
    putEntry(whole, { ...FIRST_CHANNEL_ID, version: 1, value: whole.queues.channels.ids.next });
    if (stores.length === 1) return [whole];
    // The cluster is new, so it needs no migration. Its nodes then move the keyed records to their partitions.
    for (const { kind, key, value } of CLUSTER_FEATURES.map(useStoreFeature))
      putEntry(whole, { kind, key, value, version: 1 });
    putEntry(whole, { ...KEY_SPACE, value: stores.length, version: 1 });
    if (plansForGrowth) putEntry(whole, { ...SPREADS_BY_DEFAULT, value: true, version: 1 });
    const states = stores.map(emptyState);
    spread(whole, states, { targetOf: allInFirst ? () => ON_CONTROLLER : targetsBy(whole.registry), ids });
    return states;
  });
}
