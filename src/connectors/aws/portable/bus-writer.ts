import { BrokerError } from '../../../core/errors.js';
import { attributeTags, NO_BODY, type PortableMessage } from '../../kit/portable/message.js';
import type { PortableWriter, WriterRequest } from '../../kit/portable/writer.js';
import { EVENT_BYTES_MAX, newEvent, partsOfMessage } from '../events/routing/event.js';
import type { AwsServices } from '../operation.js';
import { servicesOfKey } from '../requests/in-process-call.js';

/** `fields` may name the event's source and type. Throws `invalid-argument`. */
export function eventOf(
  services: AwsServices,
  { body, attributes, properties }: PortableMessage,
  fields?: Readonly<Record<string, string>>,
): ReturnType<typeof newEvent> {
  if (body !== null && body.length > EVENT_BYTES_MAX)
    throw new BrokerError('invalid-argument', `An event may have at most ${EVENT_BYTES_MAX} bytes.`);
  const parts = partsOfMessage({ body: body ?? NO_BODY, tags: attributeTags(attributes) }, fields);
  return newEvent(services, { ...parts, traceHeader: properties['trace-context'] });
}

/** Wraps each message in an event. */
export async function busWriter(
  services: AwsServices,
  { resource, senderId }: WriterRequest,
): Promise<PortableWriter> {
  const { router } = await services.lazy.get('events');
  const own = servicesOfKey(services, resource.id);
  return {
    toleratesRefusals: true,
    holds: (name) => name === 'trace-context',
    prepare(message, { note }) {
      const event = eventOf(own, message);
      const routes = router.plan([{ bus: resource.id, event, senderId, note }]);
      let bodyBytes = event.text.length;
      for (const { payload } of routes[0]?.handOvers ?? [])
        if (payload !== event.text) bodyBytes += payload.length;
      return { id: event.id, bodyBytes, publish: () => router.copiesOf(routes) };
    },
  };
}
