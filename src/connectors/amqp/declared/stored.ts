import { unescape } from 'node:querystring';
import type { Clock } from '../../../base/clock.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { StoredData } from '../../kit/descriptor.ts';
import { notRunning } from '../../kit/resources/resource-manager.ts';
import { withOperations } from '../../kit/resources/resources.ts';
import { type AmqpConfig, DELAYS_SUFFIX, spreadsVhost } from '../config.ts';
import { ORIGIN_PROTOCOL } from '../mapping/message-origin.ts';
import { AMQP_TRANSLATOR } from '../mapping/message-groups.ts';
import { PREFIX, QueueChannelMapping } from '../mapping/queue-channel.ts';
import { amqpResources, appendToStream } from './resources.ts';
import { withShovels } from '../shovels/resources.ts';
import { deadLetterRouter } from '../topology/dead-letter-router.ts';
import { Topology } from '../topology/topology.ts';
import { readAddress } from './addresses.ts';
import type { StompConfig } from '../stomp/config.ts';
import { spreadsByDefault } from '../../../core/ports/placement.ts';

/** No client uses these queues, so they need no time. */
const STOPPED_CLOCK: Clock = { now: () => 0, after: () => ({ cancel: () => undefined }) };

/** Each follows its broker's registry from its first use on. */
const topologies = new WeakMap<Broker, Topology>();

export const stored: StoredData<{
  readonly connectors: { readonly amqp: AmqpConfig; readonly stomp: StompConfig };
}> = {
  translators: { [ORIGIN_PROTOCOL]: AMQP_TRANSLATOR },

  resources: (broker, { connectors: { amqp, stomp } }) => ({
    readAddress: (text) => readAddress(amqp, stomp.topicExchange, text),
    ...withShovels(
      withOperations(
        amqpResources(amqp, () => topologyOf(broker).vhosts.all),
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

  isSpread: (channel, { connectors: { amqp } }, registry) =>
    channel.startsWith(PREFIX) &&
    !channel.endsWith(DELAYS_SUFFIX) &&
    spreadsVhost(amqp, vhostOf(channel, amqp), spreadsByDefault(registry)),
  // A message that a full queue refuses has to reach the queue's dead-letter exchange.
  restoreRouting: ([controller]) =>
    controller.registerRouter(
      ORIGIN_PROTOCOL,
      deadLetterRouter(topologyOf(controller), () => undefined),
    ),
};

/** The exchanges, queues and bindings that the registry has. */
function topologyOf(broker: Broker): Topology {
  let topology = topologies.get(broker);
  if (topology === undefined) {
    // The mapping names only new queues. The record of a stored queue has its channel.
    const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
    topology = new Topology({ broker, mapping, clock: STOPPED_CLOCK });
    topology.start();
    topologies.set(broker, topology);
  }
  return topology;
}

function vhostOf(channel: string, { defaultVhost }: AmqpConfig): string {
  const [segment = ''] = channel.slice(PREFIX.length).split('.');
  return segment === defaultVhost ? '/' : unescape(segment);
}
