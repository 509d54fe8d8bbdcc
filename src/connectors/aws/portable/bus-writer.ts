import { BrokerError } from '../../../core/errors.js';
import { attributeTags, NO_BODY } from '../../kit/portable/message.js';
import type { PortableWriter, WriterRequest } from '../../kit/portable/writer.js';
import { EVENT_BYTES_MAX, newEvent, partsOfMessage } from '../events/routing/event.js';
import type { AwsServices } from '../operation.js';
import { servicesOfKey } from '../requests/in-process-call.js';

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
    prepare({ body, attributes, properties }, { note }) {
      if (body !== null && body.length > EVENT_BYTES_MAX)
        throw new BrokerError('invalid-argument', `An event may have at most ${EVENT_BYTES_MAX} bytes.`);
      const parts = partsOfMessage({ body: body ?? NO_BODY, tags: attributeTags(attributes) });
      const event = newEvent(own, { ...parts, traceHeader: properties['trace-context'] });
      const routes = router.plan([{ bus: resource.id, event, senderId, note }]);
      return { id: event.id, publish: () => router.copiesOf(routes) };
    },
  };
}
