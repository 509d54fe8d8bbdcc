import { readBodyObject } from '../../../../base/body-json.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { contentDedupId } from '../../sqs/messages/outgoing-message.ts';
import { traceOf } from '../../shared/calls/trace.ts';
import { attributeSize, type MessageAttribute } from '../../wire/message-attributes.ts';
import { entryMap, scalar, scalars } from '../../wire/shape.ts';
import { isLegalId } from '../../wire/text.ts';
import { FilterValues } from '../filters/filter-values.ts';
import { readSnsAttributes } from './message-attributes.ts';
import type { Topic } from '../topics/topic-registry.ts';
import { compactJson, membersOf } from '../../shared/json-path.ts';
import { SNS_POINTS } from '../strict-points.ts';

const SUBJECT_CHARS_MAX = 100;
// eslint-disable-next-line no-control-regex -- control characters are what a subject may not hold
const NOT_SUBJECT = /[\u0000-\u001f\u007f]/;

/** A published message as a subscriber sees it, whatever the delivery protocol. */
export interface Content {
  /** The same for all deliveries of the message. */
  readonly messageId: string;
  /** Unix ms. */
  readonly timestamp: number;
  readonly subject: string | undefined;
  readonly text: string;
  readonly attributes: readonly MessageAttribute[];
  readonly senderId: string;
  readonly groupId: string | undefined;
  /** FIFO topics only. */
  readonly dedupId: string | undefined;
  readonly traceHeader: string | undefined;
  /** FIFO topics only. */
  readonly sequenceNumber: string | undefined;
  /** True if the message is replayed from the archive. */
  readonly replayed?: boolean;
  /** See `OutgoingMessage.note`. */
  readonly note?: string | undefined;
}

/** A validated message to publish. */
export interface Publication extends Omit<Content, 'text'> {
  /** The default text, for protocols that have none of their own. */
  readonly message: string;
  /** With MessageStructure `json`: the text for each protocol. */
  readonly structured: Readonly<Record<string, unknown>> | undefined;
  /** The combined size of the message and its attributes. */
  readonly bytes: number;
  readonly values: FilterValues;
  /** See `SendOptions`. */
  readonly isMove?: boolean | undefined;
  /** Assigned when a FIFO topic accepts the message. */
  sequenceNumber: string | undefined;
}

/** The text of a publication for one protocol. */
export function textFor({ message, structured }: Publication, protocol: string): string {
  const own =
    structured !== undefined && Object.hasOwn(structured, protocol) ? structured[protocol] : undefined;
  return typeof own === 'string' ? own : message;
}

/** What a message is published to: a topic, a phone number or a platform endpoint. */
interface Target extends Pick<Topic, 'fifo' | 'contentBasedDedup' | 'messageBytesMax'> {
  /** For a single recipient: the entry of a structured message that can take the place of `default`. */
  readonly structureKey?: string;
}

/** Reads and checks one message of Publish or PublishBatch. `position` is 1-based. Throws SNS's errors. */
export function readPublication(call: Call, topic: Target, input: Input, position?: number): Publication {
  const text = optionalText(input, 'Message');
  if (text === undefined || text === '') throw invalidSnsParameter('Empty message');
  const subject = readSubject(input);
  const attributes = readSnsAttributes(call.services.config, input, position);
  let bytes = Buffer.byteLength(text);
  for (const attribute of attributes) bytes += attributeSize(attribute);
  if (bytes > topic.messageBytesMax) throw invalidSnsParameter('Message too long');
  const ids = readFifoIds(topic, input, text);
  const structured = readStructure(text, optionalText(input, 'MessageStructure'), topic.structureKey);
  if (structured !== undefined) checkStructureKeys(call, text, structured);
  return {
    messageId: call.services.ids.uuid(),
    timestamp: call.services.clock.now(),
    subject,
    message: structured === undefined ? text : String(structured['default']),
    structured,
    attributes,
    senderId: call.senderId,
    groupId: ids.groupId,
    dedupId: ids.dedupId,
    traceHeader: traceOf(call),
    sequenceNumber: undefined,
    bytes,
    values: new FilterValues(attributes),
  };
}

export function isSubject(text: string): boolean {
  return text !== '' && text.length < SUBJECT_CHARS_MAX && !NOT_SUBJECT.test(text);
}

function readSubject(input: Input): string | undefined {
  const subject = optionalText(input, 'Subject');
  if (subject === undefined) return undefined;
  if (!isSubject(subject)) {
    throw invalidSnsParameter('Subject');
  }
  return subject;
}

function readFifoIds(
  topic: Target,
  input: Input,
  text: string,
): { readonly groupId: string | undefined; readonly dedupId: string | undefined } {
  const given = optionalText(input, 'MessageDeduplicationId');
  if (!topic.fifo && given !== undefined) {
    throw invalidSnsParameter(
      'MessageDeduplicationId Reason: The request includes MessageDeduplicationId parameter that is not valid for this topic type',
    );
  }
  const groupId = optionalText(input, 'MessageGroupId');
  if (groupId === undefined && topic.fifo) throw missingGroup();
  checkId('MessageGroupId', groupId);
  if (!topic.fifo) return { groupId, dedupId: undefined };
  checkId('MessageDeduplicationId', given);
  const dedupId = given ?? (topic.contentBasedDedup ? contentDedupId(Buffer.from(text, 'utf8')) : undefined);
  if (dedupId === undefined) throw missingDedupId();
  return { groupId, dedupId };
}

function missingGroup(): Error {
  return invalidSnsParameter('The MessageGroupId parameter is required for FIFO topics');
}

function missingDedupId(): Error {
  return invalidSnsParameter(
    'The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly',
  );
}

/** Runs the checks that fail a whole batch instead of one entry. Throws InvalidParameter. */
export function checkBatch(topic: Topic, entries: readonly Input[]): void {
  for (const entry of entries) {
    const structure = optionalText(entry, 'MessageStructure');
    if (structure !== undefined) readStructure(optionalText(entry, 'Message') ?? '', structure);
  }
  if (!topic.fifo) return;
  for (const entry of entries) {
    if (optionalText(entry, 'MessageGroupId') === undefined) throw missingGroup();
    if (!topic.contentBasedDedup && optionalText(entry, 'MessageDeduplicationId') === undefined) {
      throw missingDedupId();
    }
  }
}

function checkId(name: string, value: string | undefined): void {
  if (value !== undefined && !isLegalId(value)) {
    throw invalidSnsParameter(
      `${name} Reason: ${name} can only include alphanumeric and punctuation characters. 1 to 128 in length.`,
    );
  }
}

/** With MessageStructure `json`, the message maps protocols to texts and must have a `default` entry. */
function readStructure(
  text: string,
  messageStructure: string | undefined,
  ownKey = 'default',
): Readonly<Record<string, unknown>> | undefined {
  if (messageStructure === undefined || messageStructure === '') return undefined;
  if (messageStructure !== 'json') throw invalidSnsParameter('MessageStructure');
  const entries = readBodyObject(text, { depthMax: Infinity });
  if (entries === undefined) {
    throw invalidSnsParameter('Message Structure - JSON message body failed to parse');
  }
  if (typeof entries['default'] !== 'string' && typeof entries[ownKey] !== 'string') {
    throw invalidSnsParameter('Message Structure - No default entry in JSON message body');
  }
  // Only texts are used, and other values can take many times their size.
  for (const name of Object.keys(entries)) if (typeof entries[name] !== 'string') entries[name] = null;
  return entries;
}

function checkStructureKeys({ services, input }: Call, text: string, structured: object): void {
  if ([...membersOf(compactJson(text))].length === Object.keys(structured).length) return;
  const target = optionalText(input, 'TopicArn') ?? optionalText(input, 'TargetArn') ?? 'SNS';
  services.strict.hit(
    SNS_POINTS['sns-message-structure-keys'],
    target,
    `Message Structure - Duplicate keys are not allowed (a message for ${target}).`,
    invalidSnsParameter,
  );
}

/** The message fields of Publish and of each PublishBatch entry. */
export const publicationFields = {
  Message: scalar,
  Subject: scalar,
  MessageStructure: scalar,
  MessageAttributes: entryMap(scalars('DataType', 'StringValue', 'BinaryValue')),
  MessageGroupId: scalar,
  MessageDeduplicationId: scalar,
} as const;
