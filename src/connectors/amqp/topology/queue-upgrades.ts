// Brings the queues that an earlier release or configuration has stored up to date.
import type { Log } from '../../../base/log.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Change } from '../../../core/registry/types.ts';
import { upgradeOf } from './channel-settings.ts';
import { delayQueueChanges } from './stream-delays.ts';
import { inParts } from './transient.ts';
import type { Topology } from './topology.ts';
import type { Queue } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

interface Parts {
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

/** Updates the at-least-once strategy, the default delivery limit, and what the version of RabbitMQ decides. */
export function upgradeQueues(broker: Broker, parts: Parts): Promise<void> {
  return upgrade(
    broker,
    parts,
    (vhost, queue) => upgradeOf(broker, vhost, queue),
    'Failed to update the settings of stored AMQP queues; they keep the old ones until the next start',
  );
}

/** Logs a failure, because the connector must start even if the store is too full for these changes. */
async function upgrade(
  broker: Broker,
  parts: Parts,
  changesOf: (vhost: Vhost, queue: Queue) => readonly Change[],
  warning: string,
): Promise<void> {
  const all = parts.topology.vhosts.all.flatMap((vhost) =>
    Array.from(vhost.queues.values(), (queue) => ({ vhost, queue })),
  );
  const failures: unknown[] = [];
  for (const some of inParts(all)) {
    const changed = some
      .map(({ vhost, queue }) => (queue.alive ? changesOf(vhost, queue) : []))
      .filter((changes) => changes.length > 0)
      .map((changes) => broker.change(changes).catch((error: unknown) => failures.push(error)));
    await Promise.all(changed);
  }
  if (failures.length > 0) parts.log.warn(warning, { error: failures[0] });
}
