/** Converts a delivery of AMQP 0-9-1 to a message of AMQP 1.0, by RabbitMQ's rules. */
import { CacheCopier } from '../../../../base/memory/owned-bytes.ts';
import { bufferOf } from '../../../../base/bytes.ts';
import { encodeMessage, messagePieces } from '../../../../transport/amqp10/message/build.ts';
import type { Header, Properties as PropertiesSection } from '../../../../transport/amqp10/message/read.ts';
import { readFields } from '../../../../transport/amqp10/message/read.ts';
import { splitMessage } from '../../../../transport/amqp10/message/sections.ts';
import { of, type Value } from '../../../../transport/amqp10/types/value.ts';
import type { DeliveredContent } from '../../topology/direct-replies.ts';
import { countOf, deathsOf, readDeathField, type DeathEntry } from '../../mapping/death-headers.ts';
import { readable } from '../../mapping/edited-properties.ts';
import { decodeRoute } from '../../mapping/message-origin.ts';
import { ENCODED_BODY, valueSectionOf } from '../../mapping/value-bodies.ts';
import type { QueueType } from '../../model/types.ts';
import { EMPTY_TABLE, type FieldTable } from '../../wire/field-table.ts';
import type { Properties } from '../../wire/properties.ts';
import { scanProperties } from '../../wire/property-scan.ts';
import { queueAddress } from '../addresses.ts';
import { millisecondsOf, valueOf } from './field-values.ts';
import { UNFAILED_RETURNS, unfailedReturns } from './modified.ts';
import { UUID_PREFIX } from './published.ts';
import { join } from './stored-sections.ts';

/** The headers that the broker adds on a message's way. */
const BROKER_HEADER =
  /^x-(?:(?:first|last)-death-(?:exchange|queue|reason)|stream-offset|delivery-count|acquired-count)$/;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;
const DEATH = Buffer.from('x-death');
const UINT_MAX = 0xffff_ffff;

type QueueTypeOf = (queue: string) => QueueType | undefined;

/** Encodes the deliveries of one link. Consecutive messages usually share their header and annotations. */
export class Presenter {
  readonly #type: QueueType;
  readonly #typeOf: QueueTypeOf;
  readonly #copier = new CacheCopier();
  #last: { header: Header; route: Buffer; annotations: Buffer; encoded: Buffer } | undefined;

  constructor(type: QueueType, typeOf: QueueTypeOf = () => undefined) {
    this.#type = type;
    this.#typeOf = typeOf;
  }

  present(content: DeliveredContent): Buffer[] {
    const list = bufferOf(content.properties);
    const body = bufferOf(content.body);
    const isDead = list.includes(DEATH);
    const header = this.#headerOf(content, list, isDead);
    if (content.sections === undefined) return converted(header, content, body);
    const { annotations, rest } = join(content.sections, body);
    const hasBrokerHeaders =
      isDead || this.#type === 'stream' || (this.#type === 'quorum' && header.firstAcquirer !== true);
    const last = this.#last;
    if (!hasBrokerHeaders && last?.route.equals(content.route) === true) {
      if (last.annotations.equals(annotations) && isSame(last.header, header)) return [last.encoded, ...rest];
    }
    const own = readFields(annotations.length === 0 ? undefined : annotations);
    const headers = (hasBrokerHeaders ? readable(list).headers : undefined) ?? EMPTY_TABLE;
    const { delivery } = content;
    const unfailed = delivery === undefined ? 0 : unfailedReturns(own, delivery);
    own.delete(UNFAILED_RETURNS);
    const messageAnnotations = annotated(own, headers, content);
    // `x-delivery-count` counts releases too. A dead letter's attempts include those in its earlier queues.
    if (this.#type === 'quorum' && delivery?.reRoutedFrom === '' && delivery.attempt > 1)
      messageAnnotations.set('x-delivery-count', of.long(delivery.attempt - 1));
    const deliveryCount = Math.max((header.deliveryCount ?? 0) - unfailed, 0);
    const encoded = encodeMessage({ header: { ...header, deliveryCount }, messageAnnotations });
    if (!hasBrokerHeaders)
      this.#last = {
        header,
        route: this.#copier.copy(content.route),
        annotations: this.#copier.copy(annotations),
        encoded: this.#copier.copy(encoded),
      };
    return [encoded, ...rest];
  }

  /** As in RabbitMQ, only quorum queues count deliveries. */
  #headerOf({ delivery }: DeliveredContent, list: Buffer, isDead: boolean): Header {
    const { deliveryMode, priority, expiration } = scanProperties(list, 0, list.length);
    const ttlMs = Number(expiration);
    const returns = this.#type === 'quorum' ? (delivery?.receiveCount ?? 1) - 1 : 0;
    return {
      durable: deliveryMode === 2,
      priority,
      ttlMs: ttlMs >= 0 ? Math.min(Math.trunc(ttlMs), UINT_MAX) : undefined,
      firstAcquirer: !isDead && (delivery === undefined || (delivery.attempt === 1 && !delivery.redelivered)),
      deliveryCount: returns === 0 && isDead ? this.#rejections(list) : returns,
    };
  }

  /** How often the quorum queue from which a dead letter has come saw it rejected. */
  #rejections(list: Buffer): number {
    const [death] = deathsOf(readable(list).headers ?? EMPTY_TABLE);
    if (death === undefined || readDeathField(death, 'reason') !== 'rejected') return 0;
    const isCounted = this.#typeOf(readDeathField(death, 'queue') ?? '') === 'quorum';
    return isCounted ? Math.min(Math.max(countOf(death), 0), UINT_MAX) : 0;
  }
}

function isSame(a: Header, b: Header): boolean {
  return (
    a.durable === b.durable &&
    a.priority === b.priority &&
    a.ttlMs === b.ttlMs &&
    a.firstAcquirer === b.firstAcquirer
  );
}

/** Adds what the broker knows of the message's way to its annotations. */
function annotated(
  annotations: Map<string, Value>,
  headers: FieldTable,
  { route }: DeliveredContent,
): Map<string, Value> {
  const { exchange, routingKey } = decodeRoute(route);
  for (const [name, field] of headers) if (BROKER_HEADER.test(name)) annotations.set(name, valueOf(field));
  const deaths = deathsOf(headers);
  if (deaths.length > 0) annotations.set('x-opt-deaths', of.array('map', deaths.map(deathValue)));
  return annotations.set('x-exchange', of.string(exchange)).set('x-routing-key', of.string(routingKey));
}

/** `x-death` has only the time of the first death in a queue, which therefore stands for the last one too. */
function deathValue(death: DeathEntry): Value {
  const [time, keys] = [death.value.get('time'), death.value.get('routing-keys')];
  const texts = keys?.tag === 'A' ? keys.value.map(valueOf).filter(({ type }) => type === 'string') : [];
  const ttlMs = Number(readDeathField(death, 'original-expiration'));
  return of.symbolMap({
    ttl: Number.isInteger(ttlMs) && ttlMs >= 0 ? of.uint(Math.min(ttlMs, UINT_MAX)) : undefined,
    queue: of.string(readDeathField(death, 'queue') ?? ''),
    reason: of.symbol(readDeathField(death, 'reason') ?? ''),
    count: of.ulong(Math.max(countOf(death), 0)),
    'first-time': time && valueOf(time),
    'last-time': time && valueOf(time),
    exchange: of.string(readDeathField(death, 'exchange') ?? ''),
    'routing-keys': of.array('string', texts),
  });
}

/** A message that was not sent over AMQP 1.0. */
function converted(header: Header, content: DeliveredContent, body: Buffer): Buffer[] {
  const properties = readable(content.properties);
  const { headers = EMPTY_TABLE, type } = properties;
  const annotations = new Map<string, Value>();
  const applicationProperties = new Map<string, Value>();
  const value = valueSectionOf(type, body);
  if (type !== undefined && value === undefined) annotations.set('x-basic-type', of.string(type));
  for (const [name, field] of headers) {
    if (name === 'x-death') continue;
    if (name.startsWith('x-')) annotations.set(name, valueOf(field));
    else if (name === 'CC' && field.tag === 'A') annotations.set('x-cc', valueOf(field));
    else if (field.tag !== 'A' && field.tag !== 'F') applicationProperties.set(name, valueOf(field));
  }
  const section = propertiesOf(properties);
  return messagePieces({
    header,
    messageAnnotations: annotated(annotations, headers, content),
    properties: Object.values(section).some((one) => one !== undefined) ? section : undefined,
    applicationProperties: applicationProperties.size === 0 ? undefined : applicationProperties,
    body: value ?? (type === ENCODED_BODY && isEncodedBody(body) ? body : { kind: 'data', data: [body] }),
  });
}

function propertiesOf(properties: Properties): PropertiesSection {
  const { userId, replyTo, timestamp } = properties;
  return {
    messageId: idOf(properties.messageId),
    userId: userId === undefined ? undefined : Buffer.from(userId),
    replyTo: replyTo === undefined ? undefined : queueAddress(replyTo),
    correlationId: idOf(properties.correlationId),
    contentType: properties.contentType,
    contentEncoding: properties.contentEncoding,
    creationTime:
      timestamp === undefined
        ? undefined
        : Math.min(Number(millisecondsOf(timestamp)), Number.MAX_SAFE_INTEGER),
    groupId: properties.appId,
  };
}

function idOf(id: string | undefined): Value | undefined {
  if (id === undefined) return undefined;
  const uuid = id.slice(UUID_PREFIX.length);
  return id.startsWith(UUID_PREFIX) && UUID.test(uuid) ? of.uuid(uuid.toLowerCase()) : of.string(id);
}

function isEncodedBody(body: Buffer): boolean {
  try {
    const sections = splitMessage(body);
    return (
      sections.body !== undefined && sections.body.length + (sections.footer?.length ?? 0) === body.length
    );
  } catch {
    // Any client can claim this type, so a body that is not what it claims is delivered as data.
    return false;
  }
}
