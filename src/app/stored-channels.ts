import type { PrepareForLetters, SiteOf } from '../cluster/transfer/index.js';
import { PREFIX as AMQP_PREFIX } from '../connectors/amqp/mapping/queue-channel.js';
import { routeStoredDeadLetters } from '../connectors/amqp/topology/stored.js';
import { registerAmqpTranslator } from '../connectors/amqp/translator.js';
import { SNS_PREFIX } from '../connectors/aws/names.js';
import { sqsNeutralView } from '../connectors/aws/sqs/message-tags.js';
import { GCP_PROTOCOL, translateOrigin } from '../connectors/gcp/message-mapping.js';
import { fanOutsOf, logsOfSubscriptions } from '../connectors/gcp/registry/stored.js';
import type { RegistryView } from '../core/registry/types.js';

/* What an export and an import have to know of the connectors: of all, for a store may hold what one made that is off now. */

/** Where the connectors would have made their channels in a cluster. */
export function sitesBy(registry: RegistryView): SiteOf {
  const logs = logsOfSubscriptions(registry);
  return (kind, name) => {
    if (name.startsWith(AMQP_PREFIX) || name.startsWith(SNS_PREFIX)) return 'home';
    const log = kind === 'queue' ? logs.get(name) : undefined;
    return log === undefined ? undefined : { log };
  };
}

/**
 * A dead letter for a topic has to reach the topic's subscriptions, whose filters read messages of every protocol; a letter for a full
 * AMQP queue, its dead-letter exchange.
 */
export const prepareForLetters: PrepareForLetters = (brokers) => {
  routeStoredDeadLetters(brokers[0]);
  const fanOuts = fanOutsOf(brokers[0]);
  for (const broker of brokers) {
    registerAmqpTranslator(broker);
    broker.registerTranslator('aws', sqsNeutralView);
    broker.registerTranslator(GCP_PROTOCOL, translateOrigin);
    for (const [log, targets] of fanOuts)
      if (broker.logStats(log) !== undefined) broker.setFanOut(log, targets);
  }
};
