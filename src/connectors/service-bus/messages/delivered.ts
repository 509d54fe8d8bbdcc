/** What the broker writes into a message when it delivers or shows it. */
import { readFields, type Properties } from '../../../transport/amqp10/message/read.ts';
import { writeHeader, writeProperties } from '../../../transport/amqp10/message/write.ts';
import { CODES } from '../../../transport/amqp10/types/composite.ts';
import { Encoder, encodeValue } from '../../../transport/amqp10/types/encoder.ts';
import { of, type Fields } from '../../../transport/amqp10/types/value.ts';
import type { BrokerFacts, OtherSections } from './origin.ts';
import { HEADER_TTL_MS_MAX, timeToLiveOf, type Envelope } from './system-properties.ts';
import { formatValue } from './text.ts';

/** Azure does not annotate an active message. */
const STATES = { deferred: of.int(1), scheduled: of.int(2) } as const;

const ANNOTATIONS = {
  sequence: 'x-opt-sequence-number',
  firstSequence: 'x-opt-enqueue-sequence-number',
  enqueuedAt: 'x-opt-enqueued-time',
  state: 'x-opt-message-state',
  lockedUntil: 'x-opt-locked-until',
  deadLetterSource: 'x-opt-deadletter-source',
} as const;
const BROKER_ANNOTATIONS: ReadonlySet<string> = new Set(Object.values(ANNOTATIONS));
const ENCODED_KEYS = Object.fromEntries(
  Object.entries(ANNOTATIONS).map(([name, key]) => [name, encodeValue(of.symbol(key))]),
) as Readonly<Record<keyof typeof ANNOTATIONS, Buffer>>;
const LOCK_TOKEN = 'x-opt-lock-token';
const ENCODED_LOCK_TOKEN = encodeValue(of.symbol(LOCK_TOKEN));
/** Enough for the sections of most messages. */
const USUAL_BYTES = 384;

/** A message's place and state in its queue. Times are in Unix ms. */
export interface Presentation {
  readonly sequence: number;
  /** For a scheduled message, the time at which it became or becomes due. */
  readonly enqueuedAt: number;
  /** 0 = never. */
  readonly expiresAt: number;
  /** Earlier deliveries, so 0 at the first. */
  readonly deliveryCount: number;
  readonly state: 'active' | keyof typeof STATES;
  readonly lockedUntil?: number | undefined;
  readonly lockToken?: string | undefined;
  /** Whether it is a subscription's copy of a topic's message. */
  readonly isCopy?: boolean | undefined;
  readonly omitsBody?: boolean | undefined;
}

/** The encoded sections from the header to the properties. */
export function deliveredEnvelope(
  envelope: Envelope,
  {
    id,
    facts,
    sections,
  }: { readonly id: string; readonly facts: BrokerFacts; readonly sections: OtherSections },
  presentation: Presentation,
): Buffer {
  const { enqueuedAt, expiresAt, deliveryCount, lockToken } = presentation;
  const { durable, priority, firstAcquirer } = envelope.header;
  // The SDKs compute the expiry from the enqueue time and the time to live, so these must agree.
  const ttlMs = expiresAt > 0 ? Math.max(1, expiresAt - enqueuedAt) : timeToLiveOf(envelope);
  const encoder = new Encoder(USUAL_BYTES);
  writeHeader(encoder, {
    durable,
    priority,
    ttlMs: ttlMs === undefined ? undefined : Math.min(ttlMs, HEADER_TTL_MS_MAX),
    firstAcquirer,
    deliveryCount,
  });
  writeDeliveryAnnotations(encoder, sections.deliveryAnnotations, lockToken);
  writeAnnotations(encoder, envelope.annotations, facts, presentation);
  writeProperties(encoder, deliveredProperties(envelope.properties, id, enqueuedAt, ttlMs));
  return encoder.written();
}

/** As in Azure, the section is present even if it is empty. */
function writeDeliveryAnnotations(
  encoder: Encoder,
  sent: Buffer | undefined,
  lockToken: string | undefined,
): void {
  encoder.descriptor(CODES.deliveryAnnotations);
  const start = encoder.beginMap();
  const kept = sent === undefined ? [] : [...readFields(sent)].filter(([name]) => name !== LOCK_TOKEN);
  for (const [name, value] of kept) {
    encoder.symbol(name);
    encoder.value(value);
  }
  if (lockToken !== undefined) {
    encoder.raw(ENCODED_LOCK_TOKEN);
    encoder.value(of.uuid(lockToken));
  }
  encoder.endCompound(start, 2 * (kept.length + (lockToken === undefined ? 0 : 1)));
}

function writeAnnotations(
  encoder: Encoder,
  annotations: Fields,
  facts: BrokerFacts,
  { sequence, enqueuedAt, state, lockedUntil, isCopy }: Presentation,
): void {
  encoder.descriptor(CODES.messageAnnotations);
  const start = encoder.beginMap();
  let entries = 0;
  for (const [name, value] of annotations) {
    // A client that sends a received message again also sends the broker's annotations.
    if (BROKER_ANNOTATIONS.has(name)) continue;
    encoder.symbol(name);
    encoder.value(value);
    entries++;
  }
  const entry = (key: Buffer): Encoder => {
    encoder.raw(key);
    entries++;
    return encoder;
  };
  entry(ENCODED_KEYS.sequence).long(sequence);
  if (isCopy === true) entry(ENCODED_KEYS.firstSequence).long(sequence);
  entry(ENCODED_KEYS.enqueuedAt).timestamp(enqueuedAt);
  if (state !== 'active') entry(ENCODED_KEYS.state).value(STATES[state]);
  if (lockedUntil !== undefined) entry(ENCODED_KEYS.lockedUntil).timestamp(lockedUntil);
  if (facts.deadLetterSource !== undefined)
    entry(ENCODED_KEYS.deadLetterSource).string(facts.deadLetterSource);
  encoder.endCompound(start, 2 * entries);
}

/** It lists every field, because spreading an object and adding fields to it is slow in V8. */
function deliveredProperties(
  sent: Properties,
  id: string,
  enqueuedAt: number,
  ttlMs: number | undefined,
): Required<Properties> {
  const { messageId, creationTime, absoluteExpiryTime } = sent;
  return {
    messageId: messageId !== undefined && formatValue(messageId) === id ? messageId : of.string(id),
    userId: sent.userId,
    to: sent.to,
    subject: sent.subject,
    replyTo: sent.replyTo,
    correlationId: sent.correlationId,
    contentType: sent.contentType,
    contentEncoding: sent.contentEncoding,
    absoluteExpiryTime: ttlMs === undefined ? absoluteExpiryTime : enqueuedAt + ttlMs,
    creationTime: ttlMs === undefined ? creationTime : enqueuedAt,
    groupId: sent.groupId,
    groupSequence: sent.groupSequence,
    replyToGroupId: sent.replyToGroupId,
  };
}
