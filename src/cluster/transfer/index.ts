import type { IdSource } from '../../base/ids.js';
import { BrokerError } from '../../core/errors.js';
import type { PartitionState } from '../../core/recovery/checkpoint.js';
import {
  exportStates,
  importStates,
  type PortableFigures,
  type PortableItem,
} from '../../core/recovery/portable.js';
import { putEntry } from '../../core/recovery/state-copy.js';
import { emptyState, recoveredState, type StoppedParts } from '../../core/recovery/stopped-state.js';
import { HOME } from '../../core/ports/peer-partitions.js';
import type { RegistryView } from '../../core/registry/types.js';
import { FIRST_CHANNEL_ID } from '../catalog/records.js';
import { catalogOf, deliverLetters, hasLetters, type PrepareForLetters } from './outbox-messages.js';
import { followCatalog, merge } from './merge.js';
import { spread, type SiteOf } from './spread.js';
import { openAll, type StoppedCluster } from './stopped-cluster.js';

export type { PrepareForLetters, SiteOf, StoppedCluster };

/** All partitions as the store of one machine. Letters that wait are delivered first: that is all it ever writes. */
export async function* exportCluster(
  cluster: StoppedCluster,
  prepare: PrepareForLetters,
): AsyncGenerator<PortableItem, PortableFigures> {
  let states = await statesOf(cluster);
  if (states.some(hasLetters)) {
    const catalog = catalogOf(states[HOME] as PartitionState, cluster.log);
    for (const { core } of states.splice(0)) await core.journal.close();
    await deliverLetters(cluster, catalog, prepare);
    states = await statesOf(cluster);
    if (states.some(hasLetters))
      throw new BrokerError(
        'unavailable',
        'Cannot export yet: messages are still being forwarded between partitions. Try again',
      );
  }
  followCatalog(states);
  return yield* exportStates(states, () => merge(states, emptyState((states[HOME] as PartitionState).core)));
}

async function statesOf(cluster: StoppedCluster): Promise<PartitionState[]> {
  const states: PartitionState[] = [];
  for (const store of await openAll(cluster)) states.push(await recoveredState(store));
  return states;
}

/** Fills the empty partitions of a cluster. `sitesBy` tells from the registry which channels have a place that they must keep. */
export async function importCluster(
  cluster: StoppedCluster,
  items: AsyncIterable<PortableItem>,
  { sitesBy, ids }: { readonly sitesBy: (registry: RegistryView) => SiteOf; readonly ids: IdSource },
): Promise<PortableFigures> {
  const stores = (await openAll(cluster)) as [StoppedParts, ...StoppedParts[]];
  return importStates(stores, items, (whole, allInFirst) => {
    putEntry(whole, { ...FIRST_CHANNEL_ID, version: 1, value: whole.queues.channels.ids.next });
    if (stores.length === 1) return [whole];
    const states = stores.map(emptyState);
    spread(whole, states, { siteOf: allInFirst ? () => 'home' : sitesBy(whole.registry), ids });
    return states;
  });
}
