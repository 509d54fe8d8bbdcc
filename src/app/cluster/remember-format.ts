import type { Log } from '../../base/log.ts';
import { KEY_SPACE, keySpaceOf } from '../../cluster/keyed/keys.ts';
import { featuresInUse, NUMBERED_CALLS, STORE_FEATURE_KIND } from '../../core/ports/store-features.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import type { Inventory } from './inventory/inventory.ts';

/** Copies the catalog's format to the inventory, which outlives a loss of the controller. */
export function rememberFormat(inventory: Inventory, registry: RegistryView, log: Log): void {
  const remember = (): void => {
    if (keySpaceOf(registry) === 1) return;
    // Every node writes it, and does so again at its next start.
    inventory
      .recordFormat(keySpaceOf(registry), featuresInUse(registry).includes(NUMBERED_CALLS))
      .catch((error: unknown) => {
        log.warn("Failed to record the store's format in the cluster's inventory", { error: String(error) });
      });
  };
  registry.watch(KEY_SPACE.kind, remember);
  registry.watch(STORE_FEATURE_KIND, remember);
}
