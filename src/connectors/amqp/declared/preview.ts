import type { Destination } from '../../kit/resources/resources.js';
import { channelOf } from '../mapping/queue-channel.js';
import { keysOf } from '../mapping/publish-properties.js';
import { PublishRouter } from '../publishing/router.js';
import type { InProcessClient } from '../management/in-process-client.js';
import { tableToJson } from '../mapping/json-headers.js';
import { encodeRoute } from '../mapping/message-origin.js';
import { routingTypeOf, type Binding, type Exchange, type Queue } from '../model/types.js';
import { encodeProperties, type Properties } from '../wire/properties.js';

/** Routes a message with the checks of basic.publish, and stores nothing. */
function routeOnly(
  client: InProcessClient,
  exchange: string,
  routingKey: string,
  properties: Properties,
): { readonly queues: readonly Queue[]; readonly keys: readonly string[] } {
  const router = new PublishRouter(client);
  const args = { ticket: 0, exchange, routingKey, mandatory: false, immediate: false };
  const publish = { args, route: encodeRoute(exchange, routingKey) };
  const read = router.read(encodeProperties(properties));
  return { queues: router.route(publish, read), keys: keysOf(publish, read) };
}

/** Says where a message would go, and explains each binding on its way that does not take it. */
export function previewPublish(
  client: InProcessClient,
  exchange: string,
  routingKey: string,
  properties: Properties,
): readonly Destination[] {
  const { vhost, topology } = client;
  const { queues, keys } = routeOnly(client, exchange, routingKey, properties);
  const first = vhost.exchanges.get(exchange);
  const visited = first === undefined ? [] : vhost.exchangesVisited(first, keys, () => properties);
  const reached = {
    queue: new Set(queues.map(({ name }) => name)),
    exchange: new Set(visited.map(({ name }) => name)),
  };
  const channelNamed = (name: string) => channelOf(topology.mapping, vhost.name, name);
  const via = new Map<string, string>();
  const missed: Destination[] = [];
  for (const one of visited) {
    for (const binding of vhost.bindingsFrom(one.name)) {
      const { kind, name } = binding.destination;
      if (!reached[kind].has(name))
        missed.push({ channel: channelNamed(name), via: one.name, reason: whyNot(one, binding, keys) });
      else if (kind === 'queue') via.set(name, via.has(name) && via.get(name) !== one.name ? '' : one.name);
    }
    if (one.alternate !== undefined && queues.length === 0 && !vhost.exchanges.has(one.alternate))
      missed.push({
        channel: channelNamed(one.alternate),
        via: one.name,
        reason: 'the alternate exchange does not exist',
      });
  }
  // `via` is left out for a queue that is bound to several of the visited exchanges.
  return [...queues.map(({ name, channel }) => ({ channel, via: via.get(name) || undefined })), ...missed];
}

function whyNot(
  exchange: Exchange,
  { routingKey, arguments: args, destination }: Binding,
  keys: readonly string[],
): string {
  const type = routingTypeOf(exchange);
  const quoted = keys.map((key) => `'${key}'`).join(' or ');
  const binding = `the binding to ${destination.kind} '${destination.name}'`;
  if (type === 'headers') return `${binding} needs headers ${JSON.stringify(tableToJson(args))}`;
  if (type === 'direct' || type === 'topic')
    return `${binding} has the key '${routingKey}', which does not match ${quoted}`;
  return `the ${type} exchange chooses another binding`;
}
