import type { Log } from '../../base/log.js';
import type { Coordinator } from '../../cluster/contract.js';
import { membersWithout, upgradeAdvice } from '../../cluster/features.js';
import { KEY_SPACE, keySpaceOf } from '../../cluster/keyed/keys.js';
import type { ClusterNode } from '../../cluster/node.js';
import { BrokerError } from '../../core/errors.js';
import {
  featuresInUse,
  NUMBERED_CALLS,
  STORE_FEATURE_KIND,
  useStoreFeature,
} from '../../core/ports/store-features.js';
import type { RegistryView } from '../../core/registry/types.js';
import type { ClusterStatus, FinalizeOutcome } from '../../ops/cluster-status.js';
import type { Inventory } from './inventory/inventory.js';

/** A node without a current catalog cannot know whether the cluster is finalized, and says nothing. */
export function pendingUpgradeOf(
  { access, broker }: ClusterNode,
  coordinator: Coordinator,
): Pick<ClusterStatus, 'pendingUpgrade'> {
  if (isFinalized(broker.registry) || !access.isCurrent) return {};
  const olderNodes = membersWithout(coordinator, NUMBERED_CALLS).map(({ id }) => id);
  return { pendingUpgrade: { command: 'polymq cluster finalize', olderNodes } };
}

/** Resolves when the feature is stored, and every node that serves has it. */
export async function finalize(
  { access, broker }: ClusterNode,
  coordinator: Coordinator,
): Promise<FinalizeOutcome> {
  await access.current();
  if (isFinalized(broker.registry)) return 'already-finalized';
  const older = membersWithout(coordinator, NUMBERED_CALLS);
  if (older.length > 0)
    throw new BrokerError(
      'precondition',
      `Cannot finalize the upgrade yet. ${older.map(upgradeAdvice).join('. ')}`,
    );
  await broker.change([useStoreFeature(NUMBERED_CALLS)]);
  return 'finalized';
}

/** Copies the catalog's format to the inventory, which outlives a loss of the controller. */
export function rememberFormat(inventory: Inventory, registry: RegistryView, log: Log): void {
  const remember = (): void => {
    if (keySpaceOf(registry) === 1) return;
    // Every node writes it, and does so again at its next start.
    inventory.recordFormat(keySpaceOf(registry), isFinalized(registry)).catch((error: unknown) => {
      log.warn("Failed to record the store's format in the cluster's inventory", { error: String(error) });
    });
  };
  registry.watch(KEY_SPACE.kind, remember);
  registry.watch(STORE_FEATURE_KIND, remember);
}

function isFinalized(registry: RegistryView): boolean {
  return featuresInUse(registry).includes(NUMBERED_CALLS);
}
