import { inSlices } from '../../../../base/slices.ts';
import type { Api } from '../../management/api.ts';
import { protocolOf } from '../../management/routes/health.ts';
import { tableToJson } from '../../mapping/json-headers.ts';
import { describeResource, type Estate, type EstateBinding, type Resource } from '../estate.ts';
import type { BrokerFacts } from '../steps.ts';
import { SHOVEL_KIND, type ShovelRecord } from '../../model/shovels.ts';

/** The topology of these virtual hosts. Exclusive queues belong to their connections, and are left out. */
export async function estateOf({ context }: Api, vhosts: readonly string[]): Promise<Estate> {
  const queues: Resource[] = [];
  const exchanges: Resource[] = [];
  const bindings: EstateBinding[] = [];
  for (const own of vhosts.flatMap((name) => context.topology.vhosts.known(name) ?? [])) {
    const vhost = own.name;
    await inSlices([...own.queues.values()], ({ name, type, durable, autoDelete, ...queue }) => {
      const flags = { type, durable, auto_delete: autoDelete };
      if (queue.exclusiveTo === undefined)
        queues.push(describeResource({ vhost, name }, flags, queue.effective, queue.policies));
    });
    await inSlices([...own.exchanges.values()], ({ name, type, durable, autoDelete, ...exchange }) => {
      const { internal, alternate } = exchange;
      const flags = { type, durable, auto_delete: autoDelete, internal, 'alternate-exchange': alternate };
      exchanges.push(describeResource({ vhost, name }, flags, exchange.arguments, exchange.policies));
    });
    const all = [...own.exchanges.keys()].flatMap((name) => [...own.bindingsFrom(name)]);
    await inSlices(all, ({ source, routingKey: key, destination: { kind, name }, arguments: given }) => {
      bindings.push({ vhost, source, key, kind, destination: name, arguments: tableToJson(given) });
    });
  }
  return { queues, exchanges, bindings };
}

export function factsOf(api: Api): BrokerFacts {
  const { broker, config, topology } = api.context;
  return {
    rabbitmqVersion: config.rabbitmqVersion,
    serverVersion: config.serverVersion,
    shovels: broker.registry
      .list<ShovelRecord>(SHOVEL_KIND)
      .map(({ value: { vhost, name } }) => ({ vhost, name })),
    protocols: [
      ...api.listeners().map(({ name }) => protocolOf(name)),
      ...(config.amqp10Enable ? ['amqp10'] : []),
      ...(topology.bridgeQueue === undefined ? [] : ['mqtt']),
    ],
  };
}
