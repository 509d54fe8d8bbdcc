import type { Broker } from '../../core/broker-api.js';
import { ORIGIN_PROTOCOL } from './mapping/message-origin.js';
import { neutralView } from './mapping/neutral-view.js';

/** Lets other protocols read what was published here: also on nodes of a cluster that do not run this connector. */
export function registerAmqpTranslator(broker: Broker): void {
  broker.registerTranslator(ORIGIN_PROTOCOL, neutralView);
}
