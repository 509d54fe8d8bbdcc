import { bufferOf } from '../../../base/bytes.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Origin, StoredMessage } from '../../../core/message.ts';
import { encodeMessage } from '../../../transport/amqp10/message/build.ts';
import { readFields } from '../../../transport/amqp10/message/read.ts';
import { splitMessage } from '../../../transport/amqp10/message/sections.ts';
import { NO_FIELDS, of, type Fields, type Value } from '../../../transport/amqp10/types/value.ts';
import { sessionIdOf } from '../../kit/session-groups.ts';
import type { MessageChanges as ActionChanges, RuleMessage } from '../rules/message.ts';
import { bodyPieces, storedBodyOf, type StoredBody } from './body.ts';
import { deliveredEnvelope, type Presentation } from './delivered.ts';
import { encodeOrigin, NO_FACTS, ORIGIN_PROTOCOL, readOrigin, sectionList } from './origin.ts';
import type { BrokerFacts, OtherSections } from './origin.ts';
import {
  changedEnvelope,
  changedFields,
  encodeEnvelope,
  readEnvelope,
  systemPropertiesOf,
  type Envelope,
  type SystemProperties,
} from './system-properties.ts';
import { tagsWithHeaders } from '../../kit/portable/metadata-headers.ts';

/** In each part, an entry that is present is set, or removed if its value is undefined. */
export interface MessageChanges {
  readonly system?: SystemProperties | undefined;
  readonly applicationProperties?: Iterable<readonly [string, Value | undefined]> | undefined;
  readonly facts?: BrokerFacts | undefined;
}

/** The fields of an `OutgoingMessage` or a `Replacement` that say what the message is. */
export interface Content {
  readonly id: string;
  readonly body: Uint8Array;
  readonly origin: Origin;
}

interface Parts {
  readonly id: string;
  readonly body: StoredBody;
  readonly sections: OtherSections;
  readonly facts: BrokerFacts;
}

/** Azure's ids are UUIDs without hyphens. */
export function mintId(ids: IdSource): string {
  const id = ids.uuid();
  return id.slice(0, 8) + id.slice(9, 13) + id.slice(14, 18) + id.slice(19, 23) + id.slice(24);
}

/** An immutable Service Bus message. It keeps its sections encoded, and decodes each when it is first needed. */
export class ServiceBusMessage {
  readonly #parts: Parts;
  #envelope: Envelope | undefined;
  #system: SystemProperties | undefined;
  #applicationProperties: Fields | undefined;
  #content: Content | undefined;

  private constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Keeps views of `bytes`. Throws an `AmqpError` for a malformed message, so that none is stored that a receiver could not read. */
  static fromWire(bytes: Buffer, ids: IdSource): ServiceBusMessage {
    const sections = splitMessage(bytes);
    const envelope = readEnvelope(sections);
    const system = systemPropertiesOf(envelope);
    const { messageId = '' } = system;
    const id = messageId === '' ? mintId(ids) : messageId;
    const message = new ServiceBusMessage({ id, body: storedBodyOf(sections), sections, facts: NO_FACTS });
    message.#envelope = envelope;
    message.#system = Object.assign(system, { messageId: id });
    message.#applicationProperties =
      sections.applicationProperties && readFields(sections.applicationProperties);
    if (sections.deliveryAnnotations !== undefined) readFields(sections.deliveryAnnotations);
    if (sections.footer !== undefined) readFields(sections.footer);
    return message;
  }

  /** `channel` is the queue or message group that holds it. A message of another protocol gets its tags and headers as application properties. */
  static fromStored(
    stored: Pick<StoredMessage, 'id' | 'body' | 'origin' | 'tags'> & { readonly metadata?: string },
    channel: string,
  ): ServiceBusMessage {
    const { id, origin } = stored;
    const bytes = bufferOf(stored.body);
    const sessionId = sessionIdOf(channel);
    let message: ServiceBusMessage;
    if (origin?.protocol === ORIGIN_PROTOCOL) {
      const { form, facts, sections } = readOrigin(origin.bytes);
      message = new ServiceBusMessage({ id, body: { form, bytes }, sections, facts });
    } else {
      const applicationProperties = Array.from(
        tagsWithHeaders(stored),
        ([name, value]) => [name, of.string(value)] as const,
      );
      message = ServiceBusMessage.#ofData(id, bytes).with({ applicationProperties });
    }
    return sessionId === undefined || sessionId === message.sessionId
      ? message
      : message.with({ system: { sessionId } });
  }

  /** The body becomes one data section. */
  static fromFields(
    fields: Omit<MessageChanges, 'facts'> & { readonly body: Uint8Array },
    ids: IdSource,
  ): ServiceBusMessage {
    const { messageId = '' } = fields.system ?? {};
    return ServiceBusMessage.#ofData(messageId === '' ? mintId(ids) : messageId, bufferOf(fields.body)).with(
      fields,
    );
  }

  static #ofData(id: string, bytes: Buffer): ServiceBusMessage {
    return new ServiceBusMessage({ id, body: { form: 'data', bytes }, sections: {}, facts: NO_FACTS });
  }

  /** The sender's id as text, or the one that the broker gave it. */
  get messageId(): string {
    return this.#parts.id;
  }

  /** False if the broker has given it its id. */
  get hasSendersId(): boolean {
    return this.#decoded().properties.messageId !== undefined;
  }

  get sessionId(): string | undefined {
    return this.system.sessionId;
  }

  get system(): SystemProperties {
    return (this.#system ??= { ...systemPropertiesOf(this.#decoded()), messageId: this.#parts.id });
  }

  get applicationProperties(): Fields {
    const section = this.#parts.sections.applicationProperties;
    return (this.#applicationProperties ??= section === undefined ? NO_FIELDS : readFields(section));
  }

  get facts(): BrokerFacts {
    return this.#parts.facts;
  }

  get body(): StoredBody {
    return this.#parts.body;
  }

  /** The size of all sections but the body. */
  get propertyBytes(): number {
    return sectionList(this.#parts.sections).reduce((sum, section) => sum + section.length, 0);
  }

  get sizeBytes(): number {
    return this.#parts.body.bytes.length + this.propertyBytes;
  }

  get content(): Content {
    const { id, body, sections, facts } = this.#parts;
    return (this.#content ??= {
      id,
      body: body.bytes,
      origin: { protocol: ORIGIN_PROTOCOL, bytes: encodeOrigin({ form: body.form, facts, sections }) },
    });
  }

  /** A changed copy. Only the sections that change are encoded again. A message keeps its id unless it is given another. */
  with({ system, applicationProperties, facts }: MessageChanges): ServiceBusMessage {
    const parts = this.#parts;
    let { sections } = parts;
    const envelope = system === undefined ? this.#envelope : changedEnvelope(this.#decoded(), system);
    if (system !== undefined && envelope !== undefined)
      sections = { ...sections, ...encodeEnvelope(envelope) };
    let fields = this.#applicationProperties;
    if (applicationProperties !== undefined) {
      fields = changedFields(this.applicationProperties, applicationProperties);
      const section = fields.size === 0 ? undefined : encodeMessage({ applicationProperties: fields });
      sections = { ...sections, applicationProperties: section };
    }
    const { messageId = '' } = system ?? {};
    const changed = new ServiceBusMessage({
      id: messageId === '' ? parts.id : messageId,
      body: parts.body,
      sections,
      facts: facts === undefined ? parts.facts : { ...parts.facts, ...facts },
    });
    changed.#envelope = envelope;
    changed.#applicationProperties = fields;
    return changed;
  }

  /** What `matchRules` takes. Use one view for all subscriptions of a topic. */
  forRules(place: Pick<RuleMessage, 'enqueuedAt' | 'sequenceNumber'>): RuleMessage {
    const { system, sizeBytes, applicationProperties: properties, facts } = this;
    return { ...system, ...place, sizeBytes, properties, deadLetterSource: facts.deadLetterSource };
  }

  /** The copy that a rule's action has made. */
  afterAction({ system, properties }: ActionChanges): ServiceBusMessage {
    const removed = [...this.applicationProperties.keys()].filter((name) => !properties.has(name));
    const removals = removed.map((name) => [name, undefined] as const);
    return this.with({ system, applicationProperties: [...removals, ...properties] });
  }

  /** The encoded message as a receiver or a peek gets it, in pieces that share its bytes. */
  encode(presentation: Presentation): Buffer[] {
    const { body, sections } = this.#parts;
    const { omitsBody } = presentation;
    const pieces = [deliveredEnvelope(this.#decoded(), this.#parts, presentation)];
    if (sections.applicationProperties !== undefined) pieces.push(sections.applicationProperties);
    pieces.push(...bodyPieces(omitsBody === true ? { form: 'data', bytes: Buffer.alloc(0) } : body));
    if (sections.footer !== undefined) pieces.push(sections.footer);
    return pieces;
  }

  #decoded(): Envelope {
    return (this.#envelope ??= readEnvelope(this.#parts.sections));
  }
}
