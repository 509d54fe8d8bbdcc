import type { Identity } from '../../model/clients.js';
import type { Vhost } from '../../topology/vhost.js';
import type { Api } from '../api.js';
import { connectionsByVhost, queueFigures, vhostFigures } from './figures.js';
import type { Figures } from './history.js';

/**
 * Returns the function that gives the figures whose sum is a virtual host's total. If the access rules hide some of its queues from the
 * user, those are the figures of the other queues.
 */
export function totalsSeenBy(api: Api, identity: Identity): (vhost: Vhost) => readonly Figures[] {
  const { broker } = api.context;
  const connections = connectionsByVhost(api.views.connections());
  return (vhost) => {
    const seen = [...vhost.queues.values()].filter(({ name }) => api.seesResource(vhost, identity, name));
    return seen.length === vhost.queues.size
      ? [vhostFigures(broker, vhost, connections.get(vhost) ?? [])]
      : seen.map((queue) => queueFigures(broker, queue));
  };
}
