import type { Clock } from '../../../base/clock.js';
import type { Broker } from '../../../core/broker-api.js';
import { ORIGIN_PROTOCOL } from '../mapping/message-origin.js';
import { QueueChannelMapping } from '../mapping/queue-channel.js';
import { deadLetterRouter } from './dead-letter-router.js';
import { Topology } from './topology.js';

/** No queue expires by it. */
const STANDING: Clock = { now: () => 0, after: () => ({ cancel: () => undefined }) };

/** Routes dead letters by the exchanges of the registry, for whoever works on a store while the connector does not run. */
export function routeStoredDeadLetters(home: Broker): void {
  // Its rules are for new queues: the records of those that are there name their channels.
  const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict: true });
  const topology = new Topology(home, mapping, STANDING, () => undefined);
  topology.start();
  home.registerRouter(ORIGIN_PROTOCOL, deadLetterRouter(topology));
}
