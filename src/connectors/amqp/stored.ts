import type { Clock } from '../../base/clock.js';
import type { StoredData } from '../kit/descriptor.js';
import { ORIGIN_PROTOCOL } from './mapping/message-origin.js';
import { neutralView } from './mapping/neutral-view.js';
import { QueueChannelMapping } from './mapping/queue-channel.js';
import { amqpResources } from './resources.js';
import { deadLetterRouter } from './topology/dead-letter-router.js';
import { Topology } from './topology/topology.js';

/** Its timers never fire, so no queue expires. */
const STOPPED_CLOCK: Clock = { now: () => 0, after: () => ({ cancel: () => undefined }) };

export const stored: StoredData = {
  translators: { [ORIGIN_PROTOCOL]: neutralView },
  resources: (broker) => amqpResources(broker),

  // A message that a full queue refuses has to reach the queue's dead-letter exchange.
  restoreRouting([controller]) {
    // The mapping names only new queues. The record of a stored queue has its channel.
    const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
    const topology = new Topology(controller, mapping, STOPPED_CLOCK, () => undefined);
    topology.start();
    controller.registerRouter(ORIGIN_PROTOCOL, deadLetterRouter(topology));
  },
};
