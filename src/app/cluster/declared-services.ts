import type { ServiceName } from '../../core/ports/node-bus.ts';
import { servicesIn } from '../../core/ports/services.ts';
import { CONNECTORS } from '../connector-list.ts';

/** The services of this version, whether or not their connectors are enabled. It loads their declarations, and none of their handlers. */
export async function declaredServices(): Promise<readonly ServiceName[]> {
  const modules = await Promise.all([
    import('../../cluster/facade/services.ts'),
    import('../../ops/services.ts'),
    import('../../ops/resources/services.ts'),
    import('../../ops/declarations/services.ts'),
    import('../../ops/pauses/services.ts'),
    ...CONNECTORS.flatMap((connector) => connector.loadServices?.() ?? []),
  ]);
  return modules.flatMap(servicesIn);
}
