/** Where Service Bus keeps its system properties in an AMQP message. */
import { encodeMessage } from '../../../transport/amqp10/message/build.ts';
import { readFields, readHeader, readProperties } from '../../../transport/amqp10/message/read.ts';
import type { Header, Properties } from '../../../transport/amqp10/message/read.ts';
import { as, NO_FIELDS, of, type Fields, type Value } from '../../../transport/amqp10/types/value.ts';
import type { OtherSections } from './origin.ts';
import { formatValue } from './text.ts';

export interface SystemProperties {
  readonly messageId?: string | undefined;
  readonly correlationId?: string | undefined;
  readonly to?: string | undefined;
  readonly replyTo?: string | undefined;
  /** Newer SDKs call it the subject. */
  readonly label?: string | undefined;
  readonly sessionId?: string | undefined;
  readonly replyToSessionId?: string | undefined;
  readonly contentType?: string | undefined;
  readonly contentEncoding?: string | undefined;
  readonly partitionKey?: string | undefined;
  readonly viaPartitionKey?: string | undefined;
  /** Undefined: unlimited. */
  readonly timeToLiveMs?: number | undefined;
  /** Unix ms. */
  readonly scheduledAt?: number | undefined;
}

/** The decoded sections that hold system properties. */
export interface Envelope {
  readonly header: Header;
  readonly annotations: Fields;
  readonly properties: Properties;
}

/** A header cannot hold a longer time to live, about 50 days. The SDKs express longer ones as expiry time minus creation time. */
export const HEADER_TTL_MS_MAX = 0xffff_ffff;
/** A longer time to live counts as unlimited. */
const FINITE_TTL_MS_MAX = 1_000 * 365 * 86_400_000;

/** The smallest time of .NET, and the largest, which stands for "never". */
const EARLIEST = -62_135_596_800_000;
export const NEVER = 253_402_300_800_000;
/** The core takes a delay until the last moment of the year 9999 for a deferral, so a schedule ends a day earlier. */
const LATEST_SCHEDULED = NEVER - 86_400_000;

const PARTITION_KEY = 'x-opt-partition-key';
const VIA_PARTITION_KEY = 'x-opt-via-partition-key';
const SCHEDULED_AT = 'x-opt-scheduled-enqueue-time';
/** Where Qpid JMS puts the end of a delivery delay. */
const DELIVERY_TIME = 'x-opt-delivery-time';

function timeWithin(ms: number | undefined, latest: number): number | undefined {
  return ms === undefined ? undefined : Math.max(EARLIEST, Math.min(ms, latest));
}

/** Neither the SDKs nor a JavaScript number can hold every AMQP timestamp. */
function withinCalendar(properties: Properties): Properties {
  const { creationTime, absoluteExpiryTime } = properties;
  if (creationTime === undefined && absoluteExpiryTime === undefined) return properties;
  return {
    ...properties,
    creationTime: timeWithin(creationTime, NEVER),
    absoluteExpiryTime: timeWithin(absoluteExpiryTime, NEVER),
  };
}

export function readEnvelope({ header, messageAnnotations, properties }: OtherSections): Envelope {
  return {
    header: readHeader(header),
    annotations: messageAnnotations === undefined ? NO_FIELDS : readFields(messageAnnotations),
    properties: withinCalendar(readProperties(properties)),
  };
}

export function timeToLiveOf({
  header: { ttlMs },
  properties: { absoluteExpiryTime, creationTime },
}: Envelope): number | undefined {
  // The Java SDK writes 0 for a message without a time to live.
  if (ttlMs === undefined || ttlMs === 0) return undefined;
  if (ttlMs < HEADER_TTL_MS_MAX) return ttlMs;
  const longMs = (absoluteExpiryTime ?? Infinity) - (creationTime ?? 0);
  return longMs >= HEADER_TTL_MS_MAX && longMs <= FINITE_TTL_MS_MAX ? longMs : undefined;
}

function scheduledAtOf(annotations: Fields): number | undefined {
  const deliveryTime = annotations.get(DELIVERY_TIME);
  return (
    as.timestamp(annotations.get(SCHEDULED_AT)) ?? as.timestamp(deliveryTime) ?? as.integer(deliveryTime)
  );
}

export function systemPropertiesOf(envelope: Envelope): SystemProperties {
  const { properties, annotations } = envelope;
  return {
    messageId: properties.messageId && formatValue(properties.messageId),
    correlationId: properties.correlationId && formatValue(properties.correlationId),
    to: properties.to,
    replyTo: properties.replyTo,
    label: properties.subject,
    sessionId: properties.groupId,
    replyToSessionId: properties.replyToGroupId,
    contentType: properties.contentType,
    contentEncoding: properties.contentEncoding,
    partitionKey: as.text(annotations.get(PARTITION_KEY)),
    viaPartitionKey: as.text(annotations.get(VIA_PARTITION_KEY)),
    timeToLiveMs: timeToLiveOf(envelope),
    scheduledAt: timeWithin(scheduledAtOf(annotations), LATEST_SCHEDULED),
  };
}

/** Undefined values remove their entries. */
export function changedFields(
  fields: Fields,
  changes: Iterable<readonly [string, Value | undefined]>,
): Fields {
  const changed = new Map(fields);
  for (const [name, value] of changes) {
    if (value === undefined) changed.delete(name);
    else changed.set(name, value);
  }
  return changed;
}

const text = (value: string | undefined) => (value === undefined ? undefined : of.string(value));

/** A property that is present in `changes` is set, or removed if it is undefined. */
export function changedEnvelope(envelope: Envelope, changes: SystemProperties): Envelope {
  let { header, properties } = envelope;
  const annotations: [string, Value | undefined][] = [];
  const set = (name: keyof SystemProperties, fields: Properties): void => {
    if (name in changes) properties = { ...properties, ...fields };
  };
  set('messageId', { messageId: text(changes.messageId) });
  set('correlationId', { correlationId: text(changes.correlationId) });
  set('contentEncoding', { contentEncoding: changes.contentEncoding });
  set('to', { to: changes.to });
  set('replyTo', { replyTo: changes.replyTo });
  set('label', { subject: changes.label });
  set('sessionId', { groupId: changes.sessionId });
  set('replyToSessionId', { replyToGroupId: changes.replyToSessionId });
  set('contentType', { contentType: changes.contentType });
  if ('timeToLiveMs' in changes) {
    const ms = changes.timeToLiveMs === undefined ? undefined : Math.ceil(changes.timeToLiveMs);
    const isLong = ms !== undefined && ms >= HEADER_TTL_MS_MAX && ms <= FINITE_TTL_MS_MAX;
    header = { ...header, ttlMs: ms === undefined ? undefined : Math.min(ms, HEADER_TTL_MS_MAX) };
    set('timeToLiveMs', { absoluteExpiryTime: isLong ? (properties.creationTime ?? 0) + ms : undefined });
  }
  if ('partitionKey' in changes) annotations.push([PARTITION_KEY, text(changes.partitionKey)]);
  if ('viaPartitionKey' in changes) annotations.push([VIA_PARTITION_KEY, text(changes.viaPartitionKey)]);
  if ('scheduledAt' in changes) {
    const at = changes.scheduledAt;
    annotations.push([SCHEDULED_AT, at === undefined ? undefined : of.timestamp(Math.trunc(at))]);
    annotations.push([DELIVERY_TIME, undefined]);
  }
  return { header, properties, annotations: changedFields(envelope.annotations, annotations) };
}

export function encodeEnvelope({ header, annotations, properties }: Envelope): OtherSections {
  return {
    header: encodeMessage({ header }),
    messageAnnotations:
      annotations.size === 0 ? undefined : encodeMessage({ messageAnnotations: annotations }),
    properties: encodeMessage({ properties }),
  };
}
