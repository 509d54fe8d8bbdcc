import { BrokerError } from '../../../core/errors.ts';
import { NO_TAGS, type Origin } from '../../../core/message.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { publishEach, type AdminMessage, type ResourceCollection } from '../../kit/resources/resources.ts';
import { millisecondsOf, requireEntity } from '../entities/entity.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { ORIGIN_PROTOCOL } from '../messages/origin.ts';
import type { SystemProperties } from '../messages/system-properties.ts';
import { TEXT_PROPERTIES } from '../presentation.ts';
import type { Router } from '../publishing/router.ts';
import type { Shared } from '../shared.ts';
import { brokerErrorOf, fromPortable } from './portable.ts';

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

function messageOf({ ids, clock }: ServerContext, given: AdminMessage): ServiceBusMessage {
  const { body, groupId: sessionId, delayMs = 0, saved } = given;
  const encoded = saved?.protocol === ORIGIN_PROTOCOL ? saved.encodedProperties : undefined;
  return fromPortable(encoded === undefined ? given : { ...given, own: savedOrigin(body, encoded) }, ids, {
    ...systemPropertiesOf(given),
    ...(sessionId !== undefined && { sessionId }),
    scheduledAt: delayMs > 0 ? clock.now() + delayMs : undefined,
  });
}

function systemPropertiesOf({
  properties,
  fields,
  saved,
  deduplicationId,
  moveId,
}: AdminMessage): SystemProperties {
  const isOwn = saved?.protocol === ORIGIN_PROTOCOL;
  const all = { ...(isOwn && { ...saved.properties, messageId: saved.messageId }), ...fields } as Record<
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
    label: subject ?? properties.subject,
    timeToLiveMs: timeToLive === '' ? undefined : millisecondsOf(timeToLive) || undefined,
  };
}

/** Gives a saved message back what its texts cannot say: the kind of its body, its annotations, and the exact types of its properties. */
function savedOrigin(body: Uint8Array, encoded: string): Origin {
  try {
    const origin = { protocol: ORIGIN_PROTOCOL, bytes: Buffer.from(encoded, 'base64') };
    // Changing a section decodes it, so a damaged one is refused here and not at a delivery.
    ServiceBusMessage.fromStored({ id: '', body, origin, tags: NO_TAGS }, '').with({
      system: {},
      applicationProperties: [],
    });
    return origin;
  } catch (cause) {
    throw new BrokerError('invalid-argument', 'The encodedProperties of the saved message are damaged.', {
      cause,
    });
  }
}
