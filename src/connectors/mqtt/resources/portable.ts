import { BrokerError } from '../../../core/errors.js';
import type { PropertyName } from '../../kit/portable/message.js';
import type { Copies, PortableWriter, WriterRequest } from '../../kit/portable/writer.js';
import { ORIGIN_PROTOCOL } from '../messages/message.js';
import { isTopic } from '../messages/portable.js';
import type { Publication } from '../publishing/publisher.js';
import type { Services } from '../services.js';
import { STATE_CHANNEL } from '../topics/names.js';
import { FIELD_BYTES_MAX, isValidText } from '../wire/fields.js';
import { checkedMessage } from './publish.js';

export function portableWriter(services: Services, { senderId: clientId }: WriterRequest): PortableWriter {
  const { publisher, parts } = services;
  return {
    protocol: ORIGIN_PROTOCOL,
    toleratesRefusals: true,
    holds,
    takesAttribute: ({ name, value }) => isValidText(name) && isValidText(value),
    prepare(given, { resource, note }) {
      const message = checkedMessage(services, resource.id, given);
      const id = parts.context.ids.uuid();
      return {
        id,
        queues: [
          ...publisher.queuingSubscribers(message.topic, message.qos),
          ...publisher.exchangeQueuesOf(message).map((channel) => ({ channel, mayDrop: true })),
        ],
        publish: () => copiesOf(services, { message, clientId, id, note, mustFollow: true }),
      };
    },
  };
}

function holds(name: PropertyName, value: string): boolean {
  if (name === 'content-type') return isValidText(value);
  if (name === 'reply-to') return isTopic(value);
  return name === 'correlation-id' && Buffer.byteLength(value) <= FIELD_BYTES_MAX;
}

/** Publishes, and returns the copies in place of storing them. Only the change of a retained message goes through the connector's writer. */
function copiesOf({ publisher, parts }: Services, publication: Omit<Publication, 'done'>): Copies {
  let copies = undefined as Copies | undefined;
  let failure: unknown;
  publisher.publish(
    { ...publication, done: (error) => (failure = error) },
    {
      write({ messages, appends = [], done }) {
        const state = messages.filter(({ channel }) => channel === STATE_CHANNEL);
        const undo = (error: unknown): never => {
          done(BrokerError.from(error), new Set());
          throw error;
        };
        copies = {
          sends: messages.slice(0, messages.length - state.length),
          appends,
          ready: state.length === 0 ? undefined : parts.writer.store(state).catch(undo),
          stored(outcomes) {
            for (const outcome of outcomes) if (!outcome.ok) parts.writer.onRefusedCopy(outcome.error);
            done(undefined, new Set());
          },
        };
      },
    },
  );
  if (copies === undefined) throw BrokerError.from(failure);
  return copies;
}
