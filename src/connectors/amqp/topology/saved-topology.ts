import { sameTable } from './headers-match.js';
import type { Topology } from './topology.js';
import type { Binding, ExchangeDefinition, QueueDefinition, QueueType } from './types.js';
import { Vhost } from './vhost.js';

interface SavedVhost {
  readonly defaultQueueType: QueueType | undefined;
  readonly exchanges: ReadonlyMap<string, ExchangeDefinition>;
  readonly queues: ReadonlyMap<string, QueueDefinition>;
  readonly bindings: readonly Binding[];
}

/**
 * Notes the exchanges, queues and bindings of all virtual hosts, because the registry holds only the durable ones. Returns the function that
 * restores them. `isInUse` tells whether a client is connected to a virtual host, which then is only emptied.
 */
export function saveTopology(topology: Topology, isInUse: (vhost: string) => boolean): () => Promise<void> {
  const saved = new Map(topology.vhosts.map((vhost) => [vhost.name, save(vhost)]));
  return async () => {
    for (const vhost of topology.vhosts.filter(({ name }) => !saved.has(name))) {
      await restore(topology, vhost, save(new Vhost(vhost.name)));
      if (!isInUse(vhost.name)) await topology.deleteVhost(vhost);
    }
    for (const [name, wanted] of saved)
      await restore(topology, topology.knownVhost(name) ?? topology.openVhost(name), wanted);
  };
}

/** An exclusive queue belongs to its connection, so it is left out with its bindings. */
function save(vhost: Vhost): SavedVhost {
  const queues = new Map([...vhost.queues].filter(([, { exclusiveTo }]) => exclusiveTo === undefined));
  const bindings = bindingsOf(vhost).filter(
    ({ destination }) => destination.kind === 'exchange' || queues.has(destination.name),
  );
  return { defaultQueueType: vhost.defaultQueueType, exchanges: new Map(vhost.exchanges), queues, bindings };
}

function bindingsOf(vhost: Vhost): readonly Binding[] {
  return [...vhost.exchanges.keys()].flatMap((name) => [...vhost.bindingsFrom(name)]);
}

/** Removes first, because an auto-delete exchange goes with its last binding. Calls that run together share a write to the store. */
async function restore(topology: Topology, vhost: Vhost, saved: SavedVhost): Promise<void> {
  vhost.defaultQueueType = saved.defaultQueueType;
  await topology.deleteQueues(vhost, [...vhost.queues.keys()], {
    where: (queue) => queue.exclusiveTo !== undefined || !isSame(queue, saved.queues.get(queue.name)),
  });
  const exchanges = [...vhost.exchanges.values()].filter((exchange) => {
    const wanted = saved.exchanges.get(exchange.name);
    return (
      !isSame(exchange, wanted) || exchange.type !== wanted?.type || exchange.internal !== wanted.internal
    );
  });
  await Promise.all(exchanges.map((exchange) => topology.deleteExchange(vhost, exchange)));
  const kept = new Set(saved.bindings.map((binding) => vhost.findBinding(binding)));
  const bindings = bindingsOf(vhost).filter((binding) => !kept.has(binding));
  await Promise.all(bindings.map((binding) => topology.unbind(vhost, binding)));

  await Promise.all([
    ...[...saved.exchanges.values()].map((exchange) => topology.createExchange(vhost, exchange)),
    ...[...saved.queues.values()].map((queue) => topology.createQueue(vhost, queue, () => queue)),
  ]);
  await Promise.all(saved.bindings.map((binding) => topology.bind(vhost, () => binding)));
}

function isSame(found: ExchangeDefinition | QueueDefinition, saved: typeof found | undefined): boolean {
  if (found.durable !== saved?.durable) return false;
  return found.autoDelete === saved.autoDelete && sameTable(found.arguments, saved.arguments);
}
