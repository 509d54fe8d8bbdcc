import { silentLog } from '../../../../base/log.ts';
import { REGISTRY_VALUE_BYTES_MAX } from '../../../../core/registry/change-steps.ts';
import type { Change, RegistryView } from '../../../../core/registry/types.ts';
import { Limits } from '../../access/limits.ts';
import { LocalAccess } from '../../access/local-access.ts';
import { QueueChannelMapping } from '../../mapping/queue-channel.ts';
import { Topology } from '../../topology/topology.ts';
import { Api } from '../api.ts';
import { createGrants, ownBrokerOf } from '../../../../core/access/own-authority.ts';
import type { OwnBroker } from '../../../../core/own-broker.ts';
import { localLifetimes } from '../../topology/queue-lifetimes.ts';

type Watcher = Parameters<RegistryView['watch']>[1];

/**
 * A copy of the API's topology, users and limits that stores and audits nothing. Operations on it are checked by the same rules as real ones, and
 * see each other's results.
 */
export function dryRunOf({ context, listeners, users: realUsers }: Api): Api {
  const { clock, config } = context;
  const broker = withoutWrites(ownBrokerOf(context));
  const mapping = new QueueChannelMapping({ defaultVhost: config.defaultVhost, strict: config.strictNames });
  const topology = new Topology({ broker, mapping, clock, quorumDeliveryLimit: config.quorumDeliveryLimit });
  const limits = new Limits(broker, () => []);
  const users = new LocalAccess(broker, realUsers.list);
  for (const part of [topology, limits, users]) part.start();
  // Transient queues and exchanges, and their bindings, are not in the registry.
  for (const vhost of context.topology.vhosts.all) {
    const { name, exchanges, queues } = vhost;
    const copy = topology.vhosts.known(name) ?? topology.vhosts.open(name);
    for (const exchange of exchanges.values()) copy.putExchange(exchange);
    for (const queue of queues.values()) copy.putQueue(queue);
    for (const source of exchanges.keys())
      for (const binding of vhost.bindingsFrom(source)) copy.putBinding(binding);
  }
  const clients = overriding(context.clients, {
    clientOf: (principal, origin) =>
      overriding(context.clients.clientOf(principal, origin), { noteChange: () => undefined }),
  });
  return new Api(
    {
      ...context,
      broker,
      clients,
      grants: createGrants(broker),
      topology,
      lifetimes: localLifetimes(broker, topology),
      remoteUses: undefined,
      remoteStats: undefined,
      limits,
      log: silentLog,
    },
    users,
    listeners,
  );
}

/** Reads from the broker. A change goes only to those who watch the returned broker's registry. */
function withoutWrites(broker: OwnBroker): OwnBroker {
  const watchers: { readonly kind: string; readonly seen: Watcher }[] = [];
  const watch: RegistryView['watch'] = (kind, seen) => {
    watchers.push({ kind, seen });
    return () => undefined;
  };
  const notify = (change: Change): number => {
    if (change.do !== 'put' && change.do !== 'remove') return 0;
    const entry = change.do === 'put' ? { ...change, version: 1 } : undefined;
    if (JSON.stringify(entry?.value ?? '').length > REGISTRY_VALUE_BYTES_MAX)
      throw new RangeError(`the definition is larger than ${REGISTRY_VALUE_BYTES_MAX} bytes`);
    for (const { kind, seen } of watchers) if (kind === change.kind) seen(change.key, entry);
    return 1;
  };
  return overriding(broker, {
    registry: overriding(broker.registry, { watch }),
    change: (changes) => Promise.resolve(changes.map(notify)),
    refresh: () => undefined,
  });
}

function overriding<T extends object>(target: T, overrides: Partial<T>): T {
  return new Proxy(target, {
    get(_, key): unknown {
      const value: unknown = Reflect.get(key in overrides ? overrides : target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
