import { percentDecode } from '../../../base/percent.ts';
import { withRouteEndpoints } from '../../kit/resources/resource-subscription.ts';
import type { ConnectorResources } from '../../kit/resources/resources.ts';
import type { RouteEndpoint } from '../../kit/resources/route-endpoints.ts';
import { EVERY_MESSAGE } from '../topology/binding-table.ts';
import type { Topology } from '../topology/topology.ts';

/** A route reads an exchange through a queue whose binding takes every message, and publishes to an exchange with its key as the routing key. */
export function withAmqpRouteEndpoints(
  resources: ConnectorResources,
  topology: Topology,
  writer: NonNullable<RouteEndpoint['writer']>,
): ConnectorResources {
  const exchanges = resources.collections.find(({ kind }) => kind === 'amqp-exchange');
  const reader = async () => (await import('../portable/read.ts')).readPortable;
  return withRouteEndpoints(resources, {
    'amqp-queue': { reader, writer },
    'amqp-exchange': {
      // This reports the queues too.
      watch: (seen) => topology.vhosts.watch(seen),
      find(channel) {
        // A channel ends with its exchange's name, which may be percent-encoded. The virtual host may contain dots.
        for (let at = channel.indexOf('.'); at >= 0; at = channel.indexOf('.', at + 1)) {
          const ending = channel.slice(at + 1);
          for (const name of new Set([ending, percentDecode(ending) ?? ending]))
            for (const exchange of exchanges?.named?.(name) ?? [])
              if (exchange.channel === channel) return exchange;
        }
        return undefined;
      },
      reader,
      writer,
      internalSubscription: {
        partsOf({ source: id, name }) {
          const [vhost, source] = id.split('/').map((part) => percentDecode(part));
          return {
            queue: { kind: 'amqp-queue', definition: { name, vhost } },
            join: {
              kind: 'amqp-binding',
              definition: {
                source,
                destination: name,
                vhost,
                routingKey: '#',
                arguments: { [EVERY_MESSAGE]: true },
              },
            },
          };
        },
      },
    },
  });
}
