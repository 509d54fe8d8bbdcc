import type { ServiceName } from '../../core/ports/node-bus.js';
import { servicesIn } from '../../core/ports/services.js';
import { CONNECTORS } from '../connector-list.js';

/** The services of this version, whether or not their connectors are enabled. It loads their declarations, and none of their handlers. */
export async function declaredServices(): Promise<readonly ServiceName[]> {
  const modules = await Promise.all([
    import('../../cluster/facade/services.js'),
    import('../../ops/services.js'),
    import('../../ops/resources/services.js'),
    ...CONNECTORS.flatMap((connector) => connector.loadServices?.() ?? []),
  ]);
  return modules.flatMap(servicesIn);
}
