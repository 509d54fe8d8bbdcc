import type { Identity } from '../../model/clients.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { connectionsByVhost, queueStats, vhostStats } from './stats.ts';
import type { Stats } from './history.ts';

/**
 * Returns the function that gives the stats whose sum is a virtual host's total. If the access rules hide some of its queues from the
 * user, those are the stats of the other queues.
 */
export function totalsSeenBy(api: Api, identity: Identity): (vhost: Vhost) => readonly Stats[] {
  const { broker } = api.context;
  const connections = connectionsByVhost(api.views.connections());
  return (vhost) => {
    const seen = [...vhost.queues.values()].filter(({ name }) => api.seesResource(vhost, identity, name));
    return seen.length === vhost.queues.size
      ? [vhostStats(broker, vhost, connections.get(vhost) ?? [])]
      : seen.map((queue) => queueStats(broker, queue));
  };
}
