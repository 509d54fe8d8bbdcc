import type { ConnectionContext } from '../connection/context.ts';
import { weightOf } from '../topology/consistent-hash.ts';
import { routingTypeOf, type Binding, type ExchangeDefinition } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';
import { SHOVEL_KIND, type ShovelRecord } from '../model/shovels.ts';
import { shovelIdentity } from './owner.ts';

/** The bindings of the shovels that copy from a new exchange. A shovel's queue is in the virtual host of its source. */
export function awaitedBindings(
  { broker, access }: Pick<ConnectionContext, 'broker' | 'access'>,
  vhost: Vhost,
  exchange: ExchangeDefinition,
): readonly Binding[] {
  const { name: source, durable } = exchange;
  return broker.registry
    .list<ShovelRecord>(SHOVEL_KIND)
    .flatMap(({ value: { value, owner, copyQueue = '' } }) => {
      if (value['src-exchange'] !== source || !vhost.queues.has(copyQueue)) return [];
      const identity = shovelIdentity(owner);
      if (owner !== undefined && !access.rulesAllow(identity, vhost.name, 'read', source)) return [];
      const routingKey = (value['src-exchange-key'] ?? '') as string;
      const binding: Binding = {
        source,
        destination: { kind: 'queue', name: copyQueue },
        routingKey,
        arguments: EMPTY_TABLE,
        durable,
      };
      try {
        if (routingTypeOf(exchange) === 'x-consistent-hash') weightOf(routingKey);
        return binding;
      } catch {
        // The key does not suit this type of exchange, which must not fail the client's declaration.
        return [];
      }
    });
}
