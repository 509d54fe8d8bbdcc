import type { BrowsedMessage, Replacement } from '../../../core/browse-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { StoredMessage } from '../../../core/message.ts';
import {
  changesOf,
  deadLetterOf,
  editTags,
  keptFields,
  withChanges,
  type DeadLetterOrigin,
  type MessageFormat,
  type QueuePlace,
  type Redrive,
} from '../../kit/resources/message-format.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';
import { countOf, DEATH_REASONS, deathsOf, readDeathField, type DeathEntry } from './death-headers.ts';
import { propertyTexts, readable, withEditedHeaders } from './edited-properties.ts';
import { AMQP_VIEW, headersOf } from './event-view.ts';
import { foreignParts, METADATA_HEADER } from './foreign-message.ts';
import { headerTypeOf } from './header-types.ts';
import { headersFromMetadata } from './json-headers.ts';
import {
  decodeRoute,
  encodeOrigin,
  encodeRoute,
  ORIGIN_PROTOCOL,
  partsOf,
  withSections,
} from './message-origin.ts';
import { groupKeyOf } from './message-groups.ts';
import { EXCHANGE_TAG, neutralView, ROUTING_KEY_TAG } from './neutral-view.ts';

const TAG_PREFIX = 'amqp.';

/**
 * The messages of AMQP queues. A redriven message keeps `x-death`, as it does when RabbitMQ moves it. Back in its source queue, it has
 * its original exchange and routing key again.
 */
export const AMQP_FORMAT: MessageFormat = {
  protocol: ORIGIN_PROTOCOL,
  show(browsed, queue) {
    const { message } = browsed;
    const bytes = (partsOf(message) ?? foreignParts(message, '')).properties;
    const properties = readable(bytes);
    const [exchange, routingKey] = [EXCHANGE_TAG, ROUTING_KEY_TAG].map((tag) => message.tags.get(tag));
    const { expiration: _expiration, ...others } = properties;
    return {
      body: message.body,
      attributes: headersOf(bytes),
      attributeTypes: new Map(
        [...(properties.headers ?? [])].map(([name, field]) => [name, headerTypeOf(field)]),
      ),
      messageId: AMQP_VIEW.idOf(message),
      groupId: groupIdOf(message, queue),
      routingKey,
      properties: { exchange, ...propertyTexts(properties) },
      encodedProperties: bytes,
      // With the default exchange, the routing key is the queue's name, which all its messages have.
      searchTexts: [
        ...Object.values(others).filter((one) => typeof one === 'string'),
        exchange && routingKey,
      ],
      deadLetter: originOf(browsed, queue) ?? deadLetterOf(browsed, queue, 'its delivery limit'),
    };
  },
  priorityOf(message) {
    const parts = partsOf(message);
    return parts && readable(parts.properties).priority;
  },
  rewrite(browsed, redrive) {
    const { edit, shown, target } = redrive;
    const parts = partsOf(browsed.message);
    if (parts === undefined) return editForeign(browsed, redrive);
    const death = shown.deadLetter?.source === target.channel ? lastDeath(browsed) : undefined;
    if (edit === undefined && death === undefined) return undefined;
    const properties =
      edit?.attributes === undefined
        ? parts.properties
        : withEditedHeaders(parts.properties, edit.attributes);
    const route = (death && originalRoute(death)) ?? parts.route;
    return {
      ...keptFields(browsed),
      ...foreignFields(browsed.message, changesOf(shown.attributes, edit?.attributes)),
      body: edit?.body ?? shown.body,
      // The sections of AMQP 1.0 would describe the message as it was before the edit.
      origin: withSections(
        encodeOrigin(route, properties, parts.bcc),
        edit === undefined ? parts.sections : undefined,
      ),
    };
  },
};

function groupIdOf(message: StoredMessage, { broker, channel }: QueuePlace): string | undefined {
  const groupKey = broker.queueStats(channel)?.settings.groupKey;
  return groupKey && groupKeyOf(message, groupKey);
}

/** Edits another protocol's message. Its headers are its tags, unless they come from its metadata. */
function editForeign(browsed: BrowsedMessage, redrive: Redrive): Replacement | undefined {
  const { message } = browsed;
  const { shown, edit } = redrive;
  const changes = changesOf(shown.attributes, edit?.attributes);
  if (
    edit?.attributes === undefined ||
    [...changes.keys()].every((name) => message.tags.has(name) || !shown.attributes.has(name))
  )
    return editTags(browsed, redrive);
  const { route, properties } = foreignParts(message, redrive.target.resource?.name ?? '');
  return {
    ...keptFields(browsed),
    ...foreignFields(message, changes),
    body: edit.body ?? shown.body,
    origin: encodeOrigin(route, withEditedHeaders(properties, edit.attributes)),
  };
}

/** The tags and metadata that another protocol's message kept when it was dead-lettered, as opposed to those derived from its origin. */
export function foreignFields(
  { origin, tags, metadata }: StoredMessage,
  changes: ReadonlyMap<string, string | undefined>,
): Pick<Replacement, 'tags' | 'metadata'> {
  const derived = origin?.protocol === ORIGIN_PROTOCOL ? neutralView(origin.bytes).metadata : undefined;
  const own = new Map([...tags].filter(([name]) => !name.startsWith(TAG_PREFIX)));
  // Metadata that holds the headers would describe the old ones.
  const isStale = metadata === derived || (changes.size > 0 && headersFromMetadata(metadata) !== undefined);
  return {
    tags: withChanges(own, new Map([...changes].filter(([name]) => own.has(name)))),
    metadata: isStale ? undefined : changes.has(METADATA_HEADER) ? changes.get(METADATA_HEADER) : metadata,
  };
}

/** `x-death` counts only when the broker wrote it on the way to this queue. */
function lastDeath({ message, reRoutedFrom }: BrowsedMessage): DeathEntry | undefined {
  const parts = reRoutedFrom === '' ? undefined : partsOf(message);
  return parts && deathsOf(readable(parts.properties).headers ?? EMPTY_TABLE)[0];
}

function originOf(browsed: BrowsedMessage, { broker }: QueuePlace): DeadLetterOrigin | undefined {
  const death = lastDeath(browsed);
  if (death === undefined) return undefined;
  const source = broker.baseOf(browsed.reRoutedFrom as ChannelName);
  const reason = readDeathField(death, 'reason') ?? '';
  // `x-death` counts deaths, not deliveries. Each rejection was a delivery.
  const deliveries: Readonly<Record<string, number | undefined>> = {
    [DEATH_REASONS.rejected]: countOf(death),
    [DEATH_REASONS['max-receives']]: broker.queueStats(source)?.settings.deadLetter?.maxReceiveCount,
  };
  return {
    source,
    reason,
    deliveryCount: Object.hasOwn(deliveries, reason) ? deliveries[reason] : undefined,
  };
}

function originalRoute(death: DeathEntry): Uint8Array | undefined {
  const keys = death.value.get('routing-keys');
  const [key] = keys?.tag === 'A' ? keys.value : [];
  const exchange = readDeathField(death, 'exchange');
  if (key?.tag !== 'S' || exchange === undefined) return undefined;
  const routingKey = Buffer.from(key.value).toString();
  const route = encodeRoute(exchange, routingKey);
  // A client may have written an entry whose names are too long for a frame.
  return decodeRoute(route).routingKey === routingKey ? route : undefined;
}
