import { sameTable } from './headers-match.ts';
import type { Topology } from './topology.ts';
import type { Binding, ExchangeDefinition, Queue, QueueDefinition, QueueType } from '../model/types.ts';
import { Vhost } from './vhost.ts';
import { BINDING_KIND, bindingKey, QUEUE_KIND, resourceKey } from './records.ts';
import type { SavedResources } from '../../kit/connector.ts';

type KeptQueues = ReadonlyMap<Queue, readonly Binding[]>;

interface SavedVhost {
  readonly defaultQueueType: QueueType | undefined;
  readonly exchanges: ReadonlyMap<string, ExchangeDefinition>;
  readonly queues: ReadonlyMap<string, QueueDefinition>;
  readonly bindings: readonly Binding[];
}

interface RunningClients {
  /** Whether a client is connected to a virtual host, which then is only emptied. */
  readonly isInUse: (vhost: string) => boolean;
  /** These queues stay with their bindings, because their clients would not create them again. */
  readonly subscribed: () => ReadonlySet<Queue>;
  /** They stay even if one of their exchanges is removed. Otherwise they go with it, so that their consumers are told. */
  readonly sparesClients: boolean;
}

/** Notes the exchanges, queues and bindings of all virtual hosts, because the registry holds only the durable ones. */
export function saveTopology(topology: Topology, clients: RunningClients): SavedResources {
  const exclusive = topology.vhosts.all
    .flatMap(({ queues }) => [...queues.values()])
    .filter(({ exclusiveTo }) => exclusiveTo !== undefined);
  const exclusiveChannels = new Set(exclusive.map(({ channel }) => channel));
  const saved = new Map(topology.vhosts.all.map((vhost) => [vhost.name, save(vhost)]));
  const keptChannels = new Set<string>();
  /** By kind and key. */
  const keptEntries = new Set<string>();
  const restoreVhost = (vhost: Vhost, wanted: SavedVhost): Promise<void> => {
    const kept = keptIn(vhost, wanted, clients);
    for (const [{ name, channel }, bindings] of kept) {
      keptChannels.add(channel);
      keptEntries.add(`${QUEUE_KIND} ${resourceKey(vhost.name, name)}`);
      for (const binding of bindings) keptEntries.add(`${BINDING_KIND} ${bindingKey(vhost.name, binding)}`);
    }
    return restore(topology, vhost, wanted, kept);
  };
  return {
    async restore() {
      keptChannels.clear();
      keptEntries.clear();
      for (const vhost of topology.vhosts.all.filter(({ name }) => !saved.has(name))) {
        await restoreVhost(vhost, save(new Vhost(vhost.name)));
        if (!clients.isInUse(vhost.name)) await topology.deleteVhost(vhost);
      }
      for (const [name, wanted] of saved)
        await restoreVhost(topology.vhosts.known(name) ?? topology.vhosts.open(name), wanted);
    },
    revise: (kind, key, values) => (keptEntries.has(`${kind} ${key}`) ? values.current : values.saved),
    keeps: (channel) => keptChannels.has(channel),
    isClientQueue: (channel) => exclusiveChannels.has(channel),
    cutsOff(channel) {
      for (const vhost of topology.vhosts.all)
        for (const queue of vhost.queues.values())
          if (queue.channel === channel)
            return cutsOff(queue, vhost, saved.get(vhost.name) ?? save(new Vhost(vhost.name)), clients);
      return undefined;
    },
  };
}

function cutsOff(queue: Queue, vhost: Vhost, saved: SavedVhost, clients: RunningClients): boolean {
  const own = keptIn(vhost, saved, clients).get(queue);
  if (own === undefined && !isSame(queue, saved.queues.get(queue.name))) return true;
  const staying = new Set([...saved.bindings, ...(own ?? [])].map((binding) => vhost.findBinding(binding)));
  const bindings = bindingsOf(vhost);
  const reached = new Set([`queue ${queue.name}`]);
  for (const name of reached)
    for (const binding of bindings) {
      if (`${binding.destination.kind} ${binding.destination.name}` !== name) continue;
      if (!staying.has(binding)) return true;
      reached.add(`exchange ${binding.source}`);
    }
  return false;
}

function keptIn(vhost: Vhost, saved: SavedVhost, clients: RunningClients): KeptQueues {
  const subscribed = clients.subscribed();
  const kept = new Map<Queue, Binding[]>();
  for (const queue of vhost.queues.values())
    if (subscribed.has(queue) && queue.type !== 'stream' && !saved.queues.has(queue.name))
      kept.set(queue, []);
  for (const binding of bindingsOf(vhost)) {
    const { source, destination } = binding;
    const queue = destination.kind === 'queue' ? vhost.queues.get(destination.name) : undefined;
    if (queue === undefined) continue;
    if (saved.exchanges.has(source)) kept.get(queue)?.push(binding);
    else if (!clients.sparesClients) kept.delete(queue);
  }
  return kept;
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
async function restore(
  topology: Topology,
  vhost: Vhost,
  saved: SavedVhost,
  keptQueues: KeptQueues,
): Promise<void> {
  vhost.defaultQueueType = saved.defaultQueueType;
  await topology.deleteQueues(vhost, [...vhost.queues.keys()], {
    where: (queue) =>
      !keptQueues.has(queue) &&
      (queue.exclusiveTo !== undefined || !isSame(queue, saved.queues.get(queue.name))),
  });
  const exchanges = [...vhost.exchanges.values()].filter((exchange) => {
    const wanted = saved.exchanges.get(exchange.name);
    return (
      !isSame(exchange, wanted) || exchange.type !== wanted?.type || exchange.internal !== wanted.internal
    );
  });
  await Promise.all(exchanges.map((exchange) => topology.deleteExchange(vhost, exchange)));
  const kept = new Set(
    [saved.bindings, ...keptQueues.values()].flat().map((binding) => vhost.findBinding(binding)),
  );
  const bindings = bindingsOf(vhost).filter((binding) => !kept.has(binding));
  await Promise.all(bindings.map((binding) => topology.unbind(vhost, binding)));

  await Promise.all([
    ...[...saved.exchanges.values()].map((exchange) =>
      topology.createExchange(vhost, exchange, { isRestored: true }),
    ),
    ...[...saved.queues.values()].map((queue) => topology.createQueue(vhost, queue, () => queue)),
  ]);
  await Promise.all(saved.bindings.map((binding) => topology.bind(vhost, () => binding)));
}

function isSame(found: ExchangeDefinition | QueueDefinition, saved: typeof found | undefined): boolean {
  if (found.durable !== saved?.durable) return false;
  return found.autoDelete === saved.autoDelete && sameTable(found.arguments, saved.arguments);
}
