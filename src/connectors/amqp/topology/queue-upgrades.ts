// Brings the queues that an earlier release or configuration has stored up to date.
import type { Log } from '../../../base/log.js';
import type { Broker } from '../../../core/broker-api.js';
import type { Change } from '../../../core/registry/types.js';
import { quorumUpdateOf } from './channel-settings.js';
import { delayQueueChanges } from './stream-delays.js';
import type { Topology } from './topology.js';
import type { Queue } from '../model/types.js';
import type { AmqpConfig } from '../config.js';
import { rulesOf } from '../rabbitmq-versions.js';

interface Parts {
  readonly config: AmqpConfig;
  readonly topology: Topology;
  readonly log: Log;
}

/** Creates the missing delay queues of streams. An older release stored streams without one, and one can be deleted by its channel name. */
export function upgradeStreams(broker: Broker, parts: Parts): Promise<void> {
  return upgrade(
    broker,
    parts,
    (_vhost, { type, channel }) => (type === 'stream' ? delayQueueChanges(broker, channel) : []),
    'Failed to prepare AMQP streams for delayed messages; they refuse such messages until the next start',
  );
}

/** Updates the at-least-once strategy, the default delivery limit and the order of messages. */
export function upgradeQuorumQueues(broker: Broker, parts: Parts): Promise<void> {
  const { quorumOrdering } = rulesOf(parts.config);
  return upgrade(
    broker,
    parts,
    (vhost, queue) => quorumUpdateOf(broker, vhost, queue, quorumOrdering),
    'Failed to update the dead-letter strategy or delivery limit of stored quorum queues; they keep the old ones until the next start',
  );
}

/** Logs a failure, because the connector must start even if the store is too full for these changes. */
async function upgrade(
  broker: Broker,
  parts: Parts,
  changesOf: (vhost: string, queue: Queue) => readonly Change[],
  warning: string,
): Promise<void> {
  const changed = parts.topology.vhosts.all
    .flatMap(({ name, queues }) => Array.from(queues.values(), (queue) => changesOf(name, queue)))
    .filter((changes) => changes.length > 0)
    .map((changes) => broker.change(changes));
  await Promise.all(changed).catch((error: unknown) => parts.log.warn(warning, { error }));
}
