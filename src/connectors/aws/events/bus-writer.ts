import { BrokerError } from '../../../core/errors.ts';
import { attributeTags, NO_BODY, type PortableMessage } from '../../kit/portable/message.ts';
import type { PortableWriter, ReachedQueue, WriterRequest } from '../../kit/portable/writer.ts';
import { EVENT_BYTES_MAX, newEvent, partsOfMessage } from './routing/event.ts';
import { servicesOfKey } from '../shared/calls/in-process-call.ts';
import { hasLengthLimit } from '../../../core/queue-state.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { queueChannel } from '../shared/names.ts';
import { destinationOf, type HandOver } from '../event-model/target.ts';
import type { AwsContext } from '../shared/context.ts';
import type { EventsContext } from './context.ts';

/** `fields` may name the event's source and type. Throws `invalid-argument`. */
export function eventOf(
  services: AwsContext,
  { body, attributes, properties }: PortableMessage,
  fields?: Readonly<Record<string, string>>,
): ReturnType<typeof newEvent> {
  if (body !== null && body.length > EVENT_BYTES_MAX)
    throw new BrokerError('invalid-argument', `An event may have at most ${EVENT_BYTES_MAX} bytes.`);
  const parts = partsOfMessage({ body: body ?? NO_BODY, tags: attributeTags(attributes) }, fields);
  return newEvent(services, { ...parts, traceHeader: properties['trace-context'] });
}

/** Finds the queue of a target, if it has one with a length limit. */
function queueFinder({ config, broker }: AwsContext): (handOver: HandOver) => readonly ReachedQueue[] {
  const byArn = new Map<string, readonly ChannelName[]>();
  return ({ target: { Arn }, payload }) => {
    let channels = byArn.get(Arn);
    if (channels === undefined) {
      const { kind, key } = destinationOf(config, Arn);
      channels = kind === 'queue' && hasLengthLimit(broker, queueChannel(key)) ? [queueChannel(key)] : [];
      byArn.set(Arn, channels);
    }
    return channels.map((channel) => ({ channel, bytes: Buffer.byteLength(payload) }));
  };
}

/** Wraps each message in an event. */
export async function busWriter(
  services: EventsContext,
  { resource, senderId }: WriterRequest,
): Promise<PortableWriter> {
  const { router } = await services.eventBridge();
  const own = servicesOfKey(services, resource.id);
  const queuesOf = queueFinder(services);
  return {
    holds: (name) => name === 'trace-context',
    prepare(message, { note }) {
      const event = eventOf(own, message);
      const routes = router.plan([{ bus: resource.id, event, senderId, note }]);
      let bodyBytes = event.text.length;
      for (const { payload } of routes[0]?.handOvers ?? [])
        if (payload !== event.text) bodyBytes += payload.length;
      const queues: ReachedQueue[] = [];
      for (const { handOvers } of routes) for (const one of handOvers) queues.push(...queuesOf(one));
      return { id: event.id, bodyBytes, queues, publish: () => router.copiesOf(routes) };
    },
  };
}
