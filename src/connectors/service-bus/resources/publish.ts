import { BrokerError } from '../../../core/errors.js';
import { NO_TAGS } from '../../../core/message.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { changesOf } from '../../kit/resources/message-format.js';
import { publishEach, type ResourceCollection, type TopicMessage } from '../../kit/resources/resources.js';
import { millisecondsOf, requireEntity } from '../entities/entity.js';
import { ServiceBusMessage } from '../messages/message.js';
import { ORIGIN_PROTOCOL } from '../messages/origin.js';
import type { SystemProperties } from '../messages/system-properties.js';
import { TEXT_PROPERTIES } from '../presentation.js';
import type { Router } from '../publishing/router.js';
import type { Shared } from '../shared.js';
import { attributesOf } from '../tracing/view.js';
import { FORGOTTEN_FACTS } from './message-format.js';
import { propertyValueOf } from './typed-properties.js';
import { ServiceBusError } from '../errors.js';

type Publishing = Pick<ResourceCollection, 'publish' | 'preview' | 'takesDelay'>;

/** Sends from the admin API, with the checks of a client's send. */
export function publishing(context: ServerContext, { publisher }: Shared): Publishing {
  return {
    takesDelay: true,
    publish: ({ client, resource, messages }) =>
      publishEach(
        messages,
        async (given) => {
          const message = messageOf(context, given);
          await publisher.publish(client, requireEntity(context.ownBroker.registry, resource.id), [message]);
          return message.messageId;
        },
        brokerErrorOf,
      ),
  };
}

/** A message that is too large is invalid, which tells it from a full queue. */
export function brokerErrorOf(caught: unknown): BrokerError {
  const isTooLarge =
    caught instanceof ServiceBusError && caught.condition === 'amqp:link:message-size-exceeded';
  return isTooLarge
    ? new BrokerError('invalid-argument', caught.message, { cause: caught })
    : BrokerError.from(caught);
}

/** Says which subscriptions would get a message. */
export function previewing(context: ServerContext, { publisher }: Shared, router: Router): Publishing {
  return {
    preview: async ({ client, resource }, given) => {
      const { ownBroker } = context;
      const message = messageOf(context, given);
      const { entity } = publisher.prepare(client, requireEntity(ownBroker.registry, resource.id), [message]);
      const { copies, misses } = router.preview(entity, message);
      return [
        ...copies.map(({ channel }) => ({ channel: ownBroker.baseOf(channel) })),
        ...misses.map(({ subscription, reason }) => ({ channel: subscription.channel, reason })),
      ];
    },
  };
}

function messageOf({ ids, clock }: ServerContext, given: TopicMessage): ServiceBusMessage {
  const { body, tags, attributeTypes, groupId: sessionId, delayMs = 0, saved } = given;
  const system = {
    ...systemPropertiesOf(given),
    ...(sessionId !== undefined && { sessionId }),
    scheduledAt: delayMs > 0 ? clock.now() + delayMs : undefined,
  };
  const isOwn = saved?.protocol === ORIGIN_PROTOCOL;
  const typeOf = (name: string): string | undefined =>
    attributeTypes?.get(name) ?? (isOwn ? saved.attributeTypes.get(name) : undefined);
  const plain = ServiceBusMessage.fromFields({ body, system }, ids);
  const encoded = isOwn ? saved.encodedProperties : undefined;
  const before =
    encoded === undefined ? plain : restored(plain, encoded).with({ system, facts: FORGOTTEN_FACTS });
  const changes = new Map(changesOf(attributesOf(before), tags));
  for (const name of attributeTypes?.keys() ?? []) changes.set(name, tags.get(name));
  return before.with({
    applicationProperties: Array.from(changes, ([name, text]) => [
      name,
      text === undefined ? undefined : propertyValueOf(name, text, typeOf(name)),
    ]),
  });
}

function systemPropertiesOf({ properties, saved, deduplicationId, moveId }: TopicMessage): SystemProperties {
  const isOwn = saved?.protocol === ORIGIN_PROTOCOL;
  const all = { ...(isOwn && { ...saved.properties, messageId: saved.messageId }), ...properties } as Record<
    string,
    string | undefined
  >;
  const { subject, ...texts } = Object.fromEntries(
    Object.keys(TEXT_PROPERTIES).flatMap((name) => (all[name] ? [[name, all[name]] as const] : [])),
  );
  const { timeToLive = '' } = all;
  return {
    ...texts,
    // Service Bus detects duplicates by their message ids.
    messageId: moveId ?? deduplicationId ?? texts['messageId'],
    label: subject,
    timeToLiveMs: timeToLive === '' ? undefined : millisecondsOf(timeToLive) || undefined,
  };
}

/** Gives a saved message back what its texts cannot say: the kind of its body, its annotations, and the exact types of its properties. */
function restored({ content: { id, body } }: ServiceBusMessage, encoded: string): ServiceBusMessage {
  try {
    const origin = { protocol: ORIGIN_PROTOCOL, bytes: Buffer.from(encoded, 'base64') };
    // Changing a section decodes it, so a damaged one is refused here and not at a delivery.
    return ServiceBusMessage.fromStored({ id, body, origin, tags: NO_TAGS }, '').with({
      system: {},
      applicationProperties: [],
    });
  } catch (cause) {
    throw new BrokerError('invalid-argument', 'The encodedProperties of the saved message are damaged.', {
      cause,
    });
  }
}
