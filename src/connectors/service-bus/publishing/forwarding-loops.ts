import type { ChannelName } from '../../../core/channel-name.ts';
import { QueueMove } from '../../kit/delivery/queue-move.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { findEntity, type Entity } from '../entities/entity.ts';
import { channelOf, DEAD_LETTERS, ENTITY_KIND } from '../entities/names.ts';
import type { Forwarder } from './forwarder.ts';
import { Supervisor } from '../../kit/delivery/supervisor.ts';

/** The queue of a topic, or a queue or dead-letter queue that forwards. */
interface Source {
  readonly entity: Entity;
  readonly channel: ChannelName;
}

/** Runs a loop for each source, on the node that leads its partition. A dead-letter queue's key is its path. */
export function forwardingLoops(context: ServerContext, forwarder: Forwarder): Supervisor<Source> {
  const { ownBroker: broker } = context;
  return new Supervisor<Source>(
    { ...context, broker },
    {
      kind: 'Service Bus forwarding',
      keys: () => broker.registry.list(ENTITY_KIND).flatMap(({ key }) => [key, key + DEAD_LETTERS]),
      find(key) {
        const entity = findEntity(
          broker.registry,
          key.endsWith(DEAD_LETTERS) ? key.slice(0, -DEAD_LETTERS.length) : key,
        );
        const channel = channelOf(key);
        return entity && forwards(entity, channel) ? { entity, channel } : undefined;
      },
      watch: (changed) => [
        // The rest of a change, such as the entity's queue, may not have been applied when its registry entry is reported.
        broker.registry.watch(ENTITY_KIND, (key) =>
          queueMicrotask(() => [key, key + DEAD_LETTERS].forEach((one) => changed(one))),
        ),
      ],
      placeOf: ({ channel }) => ({ queue: channel }),
      isSame: (before, now) => before.entity.id === now.entity.id,
      start: (source) => startLoop(context, forwarder, source),
    },
  );
}

function startLoop(
  { ownBroker: broker, clock, events, log }: ServerContext,
  forwarder: Forwarder,
  { entity: { key, id }, channel }: Source,
): QueueMove {
  return new QueueMove({
    broker,
    clock,
    log,
    events,
    channel,
    consumer: 'forwarding',
    waiting: 'Service Bus messages wait to be moved on',
    targetName: () => targetName(findEntity(broker.registry, key), channel),
    async move(deliveries) {
      const entity = findEntity(broker.registry, key);
      return entity?.id === id && forwards(entity, channel)
        ? forwarder.forward(entity, channel, deliveries)
        : { count: 0 };
    },
  });
}

function forwards({ kind, channel: own, settings }: Entity, channel: ChannelName): boolean {
  return channel === own
    ? kind === 'topic' || settings.forwardTo !== ''
    : settings.forwardDeadLetteredMessagesTo !== '';
}

function targetName(entity: Entity | undefined, channel: ChannelName): string {
  if (entity === undefined || entity.kind === 'topic') return 'its subscriptions';
  const { forwardTo, forwardDeadLetteredMessagesTo } = entity.settings;
  return `'${channel === entity.channel ? forwardTo : forwardDeadLetteredMessagesTo}'`;
}
