import type { RestoreRouting, TargetOf } from '../../cluster/transfer/index.ts';
import type { RegistryView } from '../../core/registry/types.ts';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import {
  CONTROLLER_PREFIXES,
  DESCRIPTORS,
  registerTranslators,
  enabledConnectors,
} from '../serving/connectors.ts';
import type { Config } from '../settings.ts';

// Only export and import load this module. They need every connector, because a store can hold the data of a disabled one.
const STORED = await Promise.all(DESCRIPTORS.map((descriptor) => descriptor.loadStored()));

/** Where the connectors would have created their channels in a cluster. */
export function targetsBy(registry: RegistryView, config?: Config): TargetOf {
  const maySpread =
    config !== undefined && enabledConnectors(config).every((one) => one.bridge?.(config) === undefined);
  const rules = STORED.flatMap((stored) => stored.placement?.(registry) ?? []);
  return (kind, name) =>
    CONTROLLER_PREFIXES.some((prefix) => name.startsWith(prefix)) &&
    !(maySpread && STORED.some((stored) => stored.isSpread?.(name, config, registry)))
      ? ON_CONTROLLER
      : rules.map((rule) => rule(kind, name)).find((target) => target !== undefined);
}

/** Sets up the translators and the routing that decide where an outbox message ends up. */
export const restoreRouting: RestoreRouting = (brokers) => {
  for (const stored of STORED) {
    for (const broker of brokers) registerTranslators(broker, stored);
    stored.restoreRouting?.(brokers);
  }
};
