import type { RegistryView } from '../../../core/registry/types.ts';

export const GLOBAL_PARAMETER_KIND = 'amqp.global-parameter';

/** The global parameter that holds the cluster's name, as in RabbitMQ. Definitions files include it. */
export const CLUSTER_NAME = 'cluster_name';
const CLUSTER_NAME_DEFAULT = 'polymq';

/** The cluster name that tools and the forward headers of shovels show. It has no other effect. */
export function clusterNameOf(registry: RegistryView): string {
  const value = registry.get<{ readonly value: unknown }>(GLOBAL_PARAMETER_KIND, CLUSTER_NAME)?.value.value;
  return typeof value === 'string' ? value : CLUSTER_NAME_DEFAULT;
}
