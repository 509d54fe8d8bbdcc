import type { ChannelName } from '../../../core/channel-name.ts';
import type { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { ConsumerSource, fixedWindow } from '../../kit/delivery/consumer-source.ts';
import { DeliveryLoop, RECOVERY_MS } from '../../kit/delivery/delivery-loop.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { findEntity, type Entity } from '../entities/entity.ts';
import { channelOf, DEAD_LETTERS, ENTITY_KIND } from '../entities/names.ts';
import type { Forwarder } from './forwarder.ts';
import { Supervisor } from '../../kit/delivery/supervisor.ts';
import { targetOfQueue } from '../../kit/delivery/target-failures.ts';

/** The messages of one queue, and their bytes, that are being moved at once. */
const WINDOW = 200;
const WINDOW_BYTES = 8 * 2 ** 20;
/** After a refusal, a queue forwards nothing until every refused message is back in its place, so that none overtakes another. */
const PAUSE_MS = RECOVERY_MS + 100;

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
  { entity: { key, id, kind }, channel }: Source,
): DeliveryLoop<Delivery> {
  let pausedUntil = 0;
  const warn = (error: BrokerError): void => {
    if (error.kind !== 'not-found')
      log.warn('Failed to move a Service Bus message on; it will be tried again', { channel, error });
  };
  const loop = new DeliveryLoop<Delivery>({
    broker,
    clock,
    source: new ConsumerSource({
      broker,
      clock,
      window: { ...fixedWindow(WINDOW), pausedUntil: () => pausedUntil },
      bytesMax: WINDOW_BYTES,
      request: () => ({ channel, dispatchMode: { kind: 'lease', leaseMs: 0 }, consumer: 'forwarding' }),
      onConsumeError: warn,
      onAttemptError(error) {
        // A topic's other messages may be for other subscriptions, so they go on.
        if (kind !== 'topic') pausedUntil = clock.now() + PAUSE_MS;
        warn(error);
      },
    }),
    deliver: async (delivery) => {
      const entity = findEntity(broker.registry, key);
      if (entity?.id !== id || !forwards(entity, channel)) return { kind: 'interrupted', cause: 'unsent' };
      return { kind: 'settled', error: await forwarder.forward(entity, channel, delivery) };
    },
    failures: {
      events,
      targetOf: () => targetOfQueue(channel, targetName(findEntity(broker.registry, key), channel)),
    },
    holdsClockJumps: true,
    onInternalError: (error) =>
      log.error('Internal error while forwarding a Service Bus message', { channel, error }),
  });
  loop.start();
  return loop;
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
