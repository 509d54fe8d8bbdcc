import type { Connector } from '../connectors/kit/connector.js';
import type { ResourceDirectory } from '../connectors/kit/resources.js';
import type { Broker } from '../core/broker-api.js';

/** How to read each connector's resources from the store alone, by the connector's name. */
const STORED: Readonly<Record<string, (broker: Broker) => Promise<ResourceDirectory>>> = {
  aws: async ({ registry }) => (await import('../connectors/aws/resources.js')).awsResources(registry),
  gcp: async ({ registry }) => (await import('../connectors/gcp/resources.js')).gcpResources(registry),
  amqp: async (broker) => (await import('../connectors/amqp/resources.js')).amqpResources(broker),
};

/**
 * The resource directories of all connectors. A connector that is disabled, or runs on another node, still has its resources in
 * the store, and the admin API must not take them for stray queues.
 */
export function resourceDirectories(
  broker: Broker,
  running: readonly Connector[],
): Promise<readonly ResourceDirectory[]> {
  return Promise.all(
    Object.entries(STORED).map(
      async ([name, stored]) => running.find((one) => one.name === name)?.resources?.() ?? stored(broker),
    ),
  );
}
