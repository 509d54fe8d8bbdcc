// Decides whether a cluster with several partitions is finalized without a command. See docs/adr/0087.
import type { Log } from '../../base/log.js';
import { CHANNEL_KINDS } from '../../cluster/catalog/records.js';
import { isOlder } from '../../cluster/features.js';
import { KEY_SPACE, keySpaceOf } from '../../cluster/keyed/keys.js';
import type { ReplayedState } from '../../core/broker-types.js';
import { openBroker, type BrokerOptions, type OpenBroker } from '../../core/broker.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import { isFinalized, INDEPENDENT_PARTITIONS, useStoreFeature } from '../../core/ports/store-features.js';
import type { RegistryView } from '../../core/registry/types.js';
import type { Cluster } from './join.js';

type Parts = Pick<Cluster, 'inventory' | 'coordinator'> & { readonly partitions: number };

/** Opens a partition. A controller that is new, or has lost its feature, gets it before any node sees its catalog. */
export async function openPartition(cluster: Parts, options: BrokerOptions): Promise<OpenBroker> {
  if (options.peerPartitions?.partition !== CONTROLLER) return openBroker(options);
  let isDue = false as boolean;
  const broker = await openBroker({
    ...options,
    afterReplay: async (state) => {
      isDue = !isFinalized(state.registry) && (await needsFeature(cluster, state));
      // A catalog that was prepared now would lack the feature.
      if (!isDue) await options.afterReplay?.(state);
    },
  });
  try {
    if (isDue) await useFeature(cluster, broker);
    return broker;
  } catch (error) {
    await broker.close().catch(() => undefined);
    throw error;
  }
}

/** Copies a finalized cluster's key space to the inventory, which outlives a loss of the controller. */
export function rememberFinalizing({ inventory }: Cluster, registry: RegistryView, log: Log): void {
  registry.watch(KEY_SPACE.kind, () => {
    if (!isFinalized(registry) || inventory.keySpace !== undefined) return;
    // Every node writes it, and does so again at its next start.
    inventory.recordFormat(keySpaceOf(registry)).catch((error: unknown) => {
      log.warn("Failed to record the finalized upgrade in the cluster's inventory", { error: String(error) });
    });
  });
}

async function needsFeature({ inventory }: Parts, state: ReplayedState): Promise<boolean> {
  if (inventory.keySpace !== undefined) return true;
  if (!(await inventory.isNew())) return false;
  if (isEmpty(state)) return true;
  // An older release has led the cluster since it was created.
  await inventory.recordFormat();
  return false;
}

async function useFeature({ inventory, coordinator, partitions }: Parts, broker: OpenBroker): Promise<void> {
  try {
    await broker.change([
      useStoreFeature(INDEPENDENT_PARTITIONS),
      { do: 'put', ...KEY_SPACE, value: inventory.keySpace ?? partitions },
    ]);
  } catch (error) {
    if (inventory.keySpace !== undefined || !coordinator.members().some(isOlder)) throw error;
    await inventory.recordFormat();
  }
}

function isEmpty(state: ReplayedState): boolean {
  const contents = [state.records(), ...CHANNEL_KINDS.map((kind) => state.channelNames(kind))];
  return contents.every(([first]: Iterable<unknown>) => first === undefined);
}
