import type { Api } from '../api.ts';
import { bindingRoutes } from './bindings.ts';
import { connectionRoutes } from './connections.ts';
import { definitionRoutes } from '../definitions/definitions.ts';
import { exchangeRoutes } from './exchanges.ts';
import { limitRoutes } from './limits.ts';
import { overviewRoutes } from './overview.ts';
import { parameterRoutes } from './parameters.ts';
import { policyRoutes } from './policies.ts';
import { queueRoutes } from './queues.ts';
import type { Route } from './route.ts';
import { shovelRoutes } from './shovels.ts';
import { topicPermissionRoutes, userRoutes } from './users.ts';
import { permissionRoutes, vhostRoutes } from './vhosts.ts';

/** Every route of the management API. */
export function allRoutes(api: Api): readonly Route[] {
  return [
    ...overviewRoutes(api),
    ...queueRoutes(api),
    ...exchangeRoutes(api),
    ...bindingRoutes(api),
    ...connectionRoutes(api),
    ...userRoutes(api),
    ...vhostRoutes(api),
    ...permissionRoutes(api),
    ...policyRoutes(api),
    ...parameterRoutes(api),
    ...shovelRoutes(api),
    ...limitRoutes(api),
    ...topicPermissionRoutes(api),
    ...definitionRoutes(api),
  ];
}
