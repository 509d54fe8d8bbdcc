import type { MetricFamily } from '../../connectors/kit/connector.ts';
import type { RunningRoutes } from './running-routes.ts';

/** A node counts what it has done itself, and has the gauges of the routes that it runs. */
export async function routeMetrics({ all, parts, tallies }: RunningRoutes): Promise<readonly MetricFamily[]> {
  // The last known counts will do while a partition has no leader.
  await parts.broker.refresh(all.flatMap(({ source }) => source.channels))?.catch(() => undefined);
  const routes = all.map((one) => ({ ...one, labels: { route: one.record.definition.name } }));
  const counted = Array.from(tallies.values(), ({ name, counts }) => ({ counts, labels: { route: name } }));
  return [
    {
      name: 'polymq_route_messages_total',
      help: 'Messages that a route has finished, by outcome: moved to its target, filtered, dead-lettered or dropped.',
      type: 'counter',
      samples: counted.flatMap(({ labels, counts }) =>
        Object.entries(counts.results).map(([outcome, value]) => ({ labels: { ...labels, outcome }, value })),
      ),
    },
    {
      name: 'polymq_route_omitted_total',
      help: 'Properties and keys that a route has left out of a message, because its target had no room for them.',
      type: 'counter',
      samples: counted.flatMap(({ labels, counts }) =>
        Array.from(counts.omitted, ([field, value]) => ({ labels: { ...labels, field }, value })),
      ),
    },
    {
      name: 'polymq_route_backlog_messages',
      help: 'Messages that a route has yet to take to its target.',
      type: 'gauge',
      samples: routes.map(({ labels, source }) => ({ labels, value: source.backlog() })),
    },
    {
      name: 'polymq_route_waiting',
      help: '1 while a route waits, for example because its target is missing or full.',
      type: 'gauge',
      samples: routes.map(({ labels, source, route, record }) => ({
        labels,
        value: Number(record.definition.paused !== true && (source.problem ?? route.problem) !== undefined),
      })),
    },
  ];
}
