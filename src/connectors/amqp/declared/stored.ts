import { unescape } from 'node:querystring';
import type { Clock } from '../../../base/clock.js';
import type { Broker, BrokerView } from '../../../core/broker-api.js';
import type { StoredData } from '../../kit/descriptor.js';
import { notRunning } from '../../kit/resources/resource-manager.js';
import { withOperations } from '../../kit/resources/resources.js';
import { type AmqpConfig, DELAYS_SUFFIX, spreadsVhost } from '../config.js';
import { ORIGIN_PROTOCOL } from '../mapping/message-origin.js';
import { neutralView } from '../mapping/neutral-view.js';
import { PREFIX, QueueChannelMapping } from '../mapping/queue-channel.js';
import { amqpResources, appendToStream, type VhostView } from './resources.js';
import { withShovels } from '../shovels/resources.js';
import { deadLetterRouter } from '../topology/dead-letter-router.js';
import { Topology } from '../topology/topology.js';
import { EMPTY_TABLE } from '../wire/field-table.js';
import { readAddress } from './addresses.js';
import type { StompConfig } from '../stomp/config.js';

/** Its timers never fire, so no queue expires. */
const STOPPED_CLOCK: Clock = { now: () => 0, after: () => ({ cancel: () => undefined }) };

const TRANSIENT_QUEUE = {
  type: 'classic',
  durable: false,
  autoDelete: false,
  arguments: EMPTY_TABLE,
  effective: EMPTY_TABLE,
} as const;

/** Each follows its broker's registry from its first use on. */
const topologies = new WeakMap<Broker, Topology>();

export const stored: StoredData<{
  readonly connectors: { readonly amqp: AmqpConfig; readonly stomp: StompConfig };
}> = {
  translators: { [ORIGIN_PROTOCOL]: neutralView },

  resources: (broker, { connectors: { amqp, stomp } }) => ({
    readAddress: (text) => readAddress(amqp, stomp.topicExchange, text),
    ...withShovels(
      withOperations(
        amqpResources(
          amqp,
          withChannelQueues(broker, amqp, () => topologyOf(broker).vhosts.all),
        ),
        undefined,
        {
          'amqp-queue': {
            publish: async (request) =>
              request.resource.usesLog ? appendToStream(request) : { ids: [], error: notRunning() },
          },
        },
      ),
      broker.registry,
    ),
  }),

  isSpread: (channel, { connectors: { amqp } }) =>
    channel.startsWith(PREFIX) &&
    !channel.endsWith(DELAYS_SUFFIX) &&
    spreadsVhost(amqp, placeOf(channel, amqp).vhost),
  // A message that a full queue refuses has to reach the queue's dead-letter exchange.
  restoreRouting: ([controller]) =>
    controller.registerRouter(ORIGIN_PROTOCOL, deadLetterRouter(topologyOf(controller))),
};

/** Finding the transient queues takes a pass over all queues, which is too much for each of many look-ups. */
function oncePerTick<T>(compute: () => T): () => T {
  let cached: T | undefined;
  return () => {
    if (cached === undefined) queueMicrotask(() => (cached = undefined));
    return (cached ??= compute());
  };
}

/** The durable exchanges, queues and bindings. */
function topologyOf(broker: Broker): Topology {
  let topology = topologies.get(broker);
  if (topology === undefined) {
    // The mapping names only new queues. The record of a stored queue has its channel.
    const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
    topology = new Topology(broker, mapping, STOPPED_CLOCK, () => undefined);
    topology.start();
    topologies.set(broker, topology);
  }
  return topology;
}

function placeOf(
  channel: string,
  { defaultVhost }: AmqpConfig,
): { readonly vhost: string; readonly name: string } {
  const [segment = '', ...rest] = channel.slice(PREFIX.length).split('.');
  return { vhost: segment === defaultVhost ? '/' : unescape(segment), name: rest.join('.') };
}

/** Adds the transient queues that are not in the registry. */
export function withChannelQueues(
  broker: BrokerView,
  config: AmqpConfig,
  vhosts: () => readonly VhostView[],
): () => readonly VhostView[] {
  return oncePerTick(() => [...vhosts(), ...channelQueues(broker, config)]);
}

/** Only AMQP creates transient channels, and a channel's name gives its virtual host and queue. */
function channelQueues(broker: BrokerView, config: AmqpConfig): readonly VhostView[] {
  return broker
    .queues(PREFIX)
    .filter((channel) => broker.queueStats(channel)?.settings.durable === false)
    .map((channel): VhostView => {
      const { vhost, name } = placeOf(channel, config);
      const queue = { name, channel, ...TRANSIENT_QUEUE };
      return {
        name: vhost,
        queues: new Map([[name, queue]]),
        exchanges: new Map(),
        bindingsFrom: () => new Set(),
        bindingsTo: () => new Set(),
      };
    });
}
