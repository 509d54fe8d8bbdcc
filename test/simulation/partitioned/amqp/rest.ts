import { HOLD_KIND } from '../../../../src/cluster/catalog/records.ts';
import { CONSUMED, TRANSIENT_QUEUES } from '../../../../src/connectors/amqp/topology/transient.ts';
import type { Host } from './host.ts';
import type { AmqpWorld } from './world.ts';

/** Describes something that the cluster still has although all clients have left, or is undefined. */
export function leftBehind({ serving }: AmqpWorld): string | undefined {
  const catalogs = serving.map(({ member }) =>
    Array.from(member.node.access.catalog.facts(), (fact) => JSON.stringify(fact))
      .sort()
      .join(),
  );
  if (new Set(catalogs).size > 1) return 'the catalogs differ';
  const ids = serving.map(({ id }) => id).sort();
  return serving.map((host) => inRegistry(host, ids) ?? inPartitions(host)).find(Boolean);
}

function inRegistry({ id, member, listed, serving }: Host, ids: readonly string[]): string | undefined {
  const { registry } = member.node.broker;
  if (listed.toSorted().join() !== ids.join()) return `${id} lists the nodes ${listed.join()}`;
  if (serving.connectors.some((one) => one.status().connections > 0)) return `${id} has connections`;
  const [entry] = [TRANSIENT_QUEUES, CONSUMED, HOLD_KIND].flatMap((kind) => registry.list(kind));
  return entry && `the registry has ${entry.kind} ${entry.key}`;
}

function inPartitions({ member: { node } }: Host): string | undefined {
  for (const { number, broker } of node.own.all()) {
    if (broker.outboxMessages > 0) return `partition ${number} has outbox messages`;
    const wanted = node.broker
      .queues('')
      .filter((queue) => node.access.catalog.partitionOf({ queue }) === number);
    if (broker.queues('').join() !== wanted.join())
      return `partition ${number} has ${broker.queues('').join()}, not ${wanted.join()}`;
    for (const queue of wanted) {
      const { ready = 0, delayed = 0, inFlight = 0, consumers = 0 } = broker.queueStats(queue) ?? {};
      if (ready + delayed + inFlight > 0)
        return `${queue} has ${ready} ready, ${delayed} delayed and ${inFlight} unacknowledged messages`;
      if (consumers > (queue.endsWith(':delays') ? 1 : 0)) return `${queue} has ${consumers} consumers`;
    }
  }
  return undefined;
}
