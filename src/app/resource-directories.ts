import type { Connector } from '../connectors/kit/connector.js';
import type { ResourceDirectory } from '../connectors/kit/resources.js';
import type { Broker } from '../core/broker-api.js';
import { DESCRIPTORS } from './connectors.js';

/**
 * The resource directories of all connectors. A connector that is disabled, or runs on another node, still has its resources in
 * the store, and the admin API must not take them for stray queues.
 */
export function resourceDirectories(
  broker: Broker,
  running: readonly Connector[],
): Promise<readonly ResourceDirectory[]> {
  return Promise.all(
    DESCRIPTORS.map(
      async (descriptor) =>
        running.find(({ name }) => name === descriptor.name)?.resources?.() ??
        (await descriptor.loadStored()).resources(broker),
    ),
  );
}
