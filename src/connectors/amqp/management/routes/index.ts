import type { Api } from '../api.js';
import { bindingRoutes } from './bindings.js';
import { connectionRoutes } from './connections.js';
import { definitionRoutes } from '../definitions/definitions.js';
import { exchangeRoutes } from './exchanges.js';
import { limitRoutes } from './limits.js';
import { overviewRoutes } from './overview.js';
import { parameterRoutes } from './parameters.js';
import { policyRoutes } from './policies.js';
import { queueRoutes } from './queues.js';
import type { Route } from './route.js';
import { shovelRoutes } from './shovels.js';
import { topicPermissionRoutes, userRoutes } from './users.js';
import { permissionRoutes, vhostRoutes } from './vhosts.js';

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
