/**
 * The stored form of everything in a message but its body and id: the body's form (one byte), the broker's facts (an AMQP list), and the
 * other sections as the client encoded them.
 */
import { bufferOf } from '../../../base/bytes.ts';
import { splitMessage, type Sections } from '../../../transport/amqp10/message/sections.ts';
import { Decoder } from '../../../transport/amqp10/types/decoder.ts';
import { encodeValue } from '../../../transport/amqp10/types/encoder.ts';
import { as, of, optional } from '../../../transport/amqp10/types/value.ts';
import { BODY_FORMS, type StoredBody } from './body.ts';

/** The protocol name in a stored message's origin. */
export const ORIGIN_PROTOCOL = 'servicebus';

/** What the broker has recorded about a message. A client cannot set any of it. */
export interface BrokerFacts {
  /** How often it has been forwarded or transferred. */
  readonly hops?: number | undefined;
  /** The path of the entity that a message in a via entity is on its way to. */
  readonly destination?: string | undefined;
  /** The path of the entity whose dead-letter queue forwarded it. */
  readonly deadLetterSource?: string | undefined;
  /** The delivery count that it shows while it is in a dead-letter queue. */
  readonly deliveries?: number | undefined;
  /** Its sequence number and enqueue time in the queue that dead-lettered it. */
  readonly sequence?: number | undefined;
  readonly enqueuedAt?: number | undefined;
  /** The stand-in for its sequence number, if it was scheduled in a transaction. */
  readonly promised?: number | undefined;
}

export type OtherSections = Partial<Omit<Sections, 'body' | 'bodyKind' | 'bare'>>;

export interface OriginParts {
  readonly form: StoredBody['form'];
  readonly facts: BrokerFacts;
  readonly sections: OtherSections;
}

export const NO_FACTS: BrokerFacts = {};
const EMPTY_LIST = encodeValue(of.list([]));

function encodeFacts(facts: BrokerFacts): Buffer {
  if (facts === NO_FACTS) return EMPTY_LIST;
  return encodeValue(
    of.list([
      optional(facts.hops, of.long),
      optional(facts.destination, of.string),
      optional(facts.deadLetterSource, of.string),
      optional(facts.deliveries, of.long),
      optional(facts.sequence, of.long),
      optional(facts.enqueuedAt, of.long),
      optional(facts.promised, of.long),
    ]),
  );
}

function readFacts(decoder: Decoder): BrokerFacts {
  const items = as.items(decoder.value()) ?? [];
  if (items.length === 0) return NO_FACTS;
  return {
    hops: as.integer(items[0]),
    destination: as.text(items[1]),
    deadLetterSource: as.text(items[2]),
    deliveries: as.integer(items[3]),
    sequence: as.integer(items[4]),
    enqueuedAt: as.integer(items[5]),
    promised: as.integer(items[6]),
  };
}

export function sectionList(sections: OtherSections): Buffer[] {
  const { header, deliveryAnnotations, messageAnnotations, properties, applicationProperties, footer } =
    sections;
  return [header, deliveryAnnotations, messageAnnotations, properties, applicationProperties, footer].filter(
    (section) => section !== undefined,
  );
}

const FORM_BYTES = BODY_FORMS.map((_, index) => Buffer.of(index));

export function encodeOrigin({ form, facts, sections }: OriginParts): Buffer {
  return Buffer.concat([
    FORM_BYTES[BODY_FORMS.indexOf(form)] as Buffer,
    encodeFacts(facts),
    ...sectionList(sections),
  ]);
}

export function readOrigin(origin: Uint8Array): OriginParts {
  const bytes = bufferOf(origin);
  const decoder = new Decoder(bytes);
  const form = BODY_FORMS[decoder.byte()] ?? 'data';
  const facts = readFacts(decoder);
  return { form, facts, sections: splitMessage(bytes.subarray(decoder.offset)) };
}
