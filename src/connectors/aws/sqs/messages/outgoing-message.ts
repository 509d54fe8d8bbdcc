import { hash } from 'node:crypto';
import type { OutgoingMessage, Provenance } from '../../../../core/message.ts';
import type { SendOutcome } from '../../../../core/queue-types.ts';
import {
  toAwsError,
  invalidParameterValue,
  invalidValue,
  missingParameter,
  SQS_ERRORS,
} from '../../shared/errors.ts';
import { optionalInteger, optionalText } from '../../shared/calls/input.ts';
import type { Input } from '../../shared/calls/input.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { traceOf, traceparentOf } from '../../shared/calls/trace.ts';
import { AwsError } from '../../wire/error.ts';
import { jsonString } from '../../wire/json.ts';
import { md5Hex } from '../../wire/md5.ts';
import { attributeSize, attributesMd5, encodeAttributes } from '../../wire/message-attributes.ts';
import type { MessageAttribute } from '../../wire/message-attributes.ts';
import { encodeOrigin } from '../../wire/origin.ts';
import { isLegalId, isLegalText } from '../../wire/text.ts';
import { groupPlace } from './message-group-channel.ts';
import { readMessageAttributes, readTraceHeader } from './message-attributes.ts';
import { QUEUE_ATTRIBUTES } from '../../config/queue-attribute-table.ts';
import type { Queue, QueueContext } from '../queues/queue-registry.ts';
import { isDedupPerGroup } from '../queues/strict-checks.ts';
import { sequenceNumber } from './sequence-number.ts';
import type { AwsContext } from '../../shared/context.ts';

const DELAY_SECONDS_MAX = QUEUE_ATTRIBUTES.DelaySeconds.max;
/** The trace header has its own limit because it does not count toward the message size. */
const TRACE_HEADER_BYTES_MAX = 8_192;
const NOT_FOR_QUEUE_TYPE = 'The request include parameter that is not valid for this queue type.';

/** A message that has passed the validation of SendMessage. */
export interface CheckedMessage {
  readonly body: Buffer;
  /** The body needs no escaping in JSON. */
  readonly plainBody: boolean;
  /** The combined size of the body and the attributes. */
  readonly bytes: number;
  readonly attributes: readonly MessageAttribute[];
  readonly traceHeader: string | undefined;
  readonly groupId: string | undefined;
  readonly dedupId: string | undefined;
  readonly place: Place;
  readonly delayMs: number;
}

/** A message's target channel and its deduplication id in that channel. */
type Place = Pick<OutgoingMessage, 'channel' | 'dedupId'>;

/** A message ready for the broker, with the checksums for the response. */
export interface PreparedMessage {
  readonly message: OutgoingMessage;
  readonly bodyMd5: string;
  readonly attributesMd5: string | undefined;
  readonly systemAttributesMd5: string | undefined;
}

/** The result of SendMessage, and of each entry of SendMessageBatch. */
export interface SentMessage {
  readonly MD5OfMessageBody: string;
  readonly MessageId: string;
  readonly MD5OfMessageAttributes: string | undefined;
  readonly MD5OfMessageSystemAttributes: string | undefined;
  readonly SequenceNumber: string | undefined;
}

/** A message exceeds its queue's size limit. AWS words the error differently for a batch entry. */
export class MessageTooLong extends AwsError {
  readonly ofBatch: AwsError;

  constructor(bytesMax: number) {
    const reason = `Reason: Message must be shorter than ${bytesMax} bytes.`;
    const error = invalidParameterValue(`One or more parameters are invalid. ${reason}`);
    super(error.kind, error.message);
    this.ofBatch = invalidParameterValue(`One or more parameters cannot be validated. ${reason}`);
  }
}

/** Validates one message. Throws the errors of SendMessage. `checkedBody` is the same body from an earlier check. */
export function checkMessage(
  call: Call<QueueContext>,
  queue: Queue,
  input: Input,
  checkedBody?: Buffer,
): CheckedMessage {
  const plainBody = call.hasPlainStrings === true;
  const body = checkedBody ?? readBody(input, plainBody);
  const attributes = readMessageAttributes(input);
  const traceHeader = readTraceHeader(input);
  if (traceHeader !== undefined && Buffer.byteLength(traceHeader) > TRACE_HEADER_BYTES_MAX) {
    throw invalidParameterValue(`AWSTraceHeader must be at most ${TRACE_HEADER_BYTES_MAX} bytes.`);
  }
  let bytes = body.length;
  for (const attribute of attributes) bytes += attributeSize(attribute);
  if (bytes > queue.messageBytesMax) {
    throw new MessageTooLong(queue.messageBytesMax);
  }
  const { groupId, dedupId } = readFifoIds(queue, input, body);
  return {
    body,
    plainBody,
    bytes,
    attributes,
    traceHeader,
    groupId,
    dedupId,
    delayMs: readDelayMs(queue, input),
    place: placeOf(call, queue, groupId, dedupId),
  };
}

export function prepareMessage(
  call: Call,
  checked: CheckedMessage,
  bodyMd5: string = md5Hex(checked.body),
): PreparedMessage {
  const { body, attributes, traceHeader, place, delayMs } = checked;
  const messageId = call.services.ids.uuid();
  const canonical = attributes.length === 0 ? undefined : encodeAttributes(attributes);
  const canonicalMd5 = canonical === undefined ? undefined : md5Hex(canonical);
  const trace = traceHeader ?? traceOf(call);
  const origin = encodeOrigin({
    messageId,
    bodyMd5,
    plainBody: checked.plainBody,
    sentAt: call.services.clock.now(),
    senderId: call.senderId,
    groupId: checked.groupId,
    dedupId: checked.dedupId,
    traceHeader: trace,
    topicArn: undefined,
    subject: undefined,
    attributes: canonical,
    attributesMd5: canonicalMd5,
  });
  return {
    message: {
      channel: place.channel,
      dedupId: place.dedupId,
      body,
      id: messageId,
      clientId: call.senderId,
      origin: { protocol: 'aws', bytes: origin },
      policy: delayMs === 0 ? undefined : { delayMs },
      provenance: call.services.events.isObserved ? provenanceOf(call, trace) : undefined,
    },
    bodyMd5,
    attributesMd5: canonicalMd5,
    systemAttributesMd5:
      traceHeader === undefined
        ? undefined
        : attributesMd5([{ name: 'AWSTraceHeader', dataType: 'String', value: traceHeader }]),
  };
}

function provenanceOf(call: Call, traceHeader: string | undefined): Provenance | undefined {
  const traceContext = traceHeader ?? traceparentOf(call);
  return traceContext === undefined ? undefined : { traceContext };
}

function readBody(input: Input, isPlain: boolean): Buffer {
  const text = optionalText(input, 'MessageBody');
  if (text === undefined || text === '') throw missingParameter('MessageBody');
  if (isPlain) return Buffer.from(text, 'latin1');
  const body = Buffer.from(text, 'utf8');
  if (!isLegalText(text, body.length)) {
    throw new AwsError(
      SQS_ERRORS.invalidMessageContents,
      'Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | ' +
        '#x10000 to #x10FFFF',
    );
  }
  return body;
}

/** Chooses the channel and deduplication id. A message with a group id goes to its group's channel. */
export function placeOf(
  { services }: { readonly services: Pick<AwsContext, 'broker' | 'clock'> },
  queue: Queue,
  groupId: string | undefined,
  dedupId: string | undefined,
): Place {
  if (groupId === undefined) return { channel: queue.channel, dedupId: undefined };
  const { broker } = services;
  const channel = groupPlace(broker, broker.resolve(queue.channel), groupId);
  if (!queue.fifo) return { channel, dedupId: undefined };
  // Neither id can contain a space, so ids of different groups cannot collide.
  const scoped =
    isDedupPerGroup(queue, services.clock.now()) && dedupId !== undefined ? `${groupId} ${dedupId}` : dedupId;
  return { channel, dedupId: scoped };
}

function readFifoIds(
  queue: Queue,
  input: Input,
  body: Buffer,
): { readonly groupId: string | undefined; readonly dedupId: string | undefined } {
  const groupId = readId(input, 'MessageGroupId');
  const given = readId(input, 'MessageDeduplicationId');
  if (!queue.fifo) {
    if (given !== undefined) throw invalidValue(given, 'MessageDeduplicationId', NOT_FOR_QUEUE_TYPE);
    return { groupId, dedupId: undefined };
  }
  if (groupId === undefined) throw missingParameter('MessageGroupId');
  const dedupId = given ?? (queue.contentBasedDedup ? contentDedupId(body) : undefined);
  if (dedupId === undefined) throw noDeduplicationId();
  return { groupId, dedupId };
}

export function noDeduplicationId(): AwsError {
  return invalidParameterValue(
    'The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly',
  );
}

/** Deduplication by content: SHA-256 of the body alone. */
export function contentDedupId(body: Uint8Array): string {
  return hash('sha256', body, 'hex');
}

function readId(input: Input, name: string): string | undefined {
  const value = optionalText(input, name);
  if (value === undefined) return undefined;
  if (!isLegalId(value)) {
    throw invalidParameterValue(
      `Value ${value.slice(0, 200)} for parameter ${name} is invalid. Reason: ${name} can only include alphanumeric ` +
        'and punctuation characters. 1 to 128 in length.',
    );
  }
  return value;
}

function readDelayMs(queue: Queue, input: Input): number {
  const seconds = optionalInteger(input, 'DelaySeconds');
  if (seconds === undefined) return queue.delayMs;
  if (queue.fifo && seconds !== 0) throw invalidValue(String(seconds), 'DelaySeconds', NOT_FOR_QUEUE_TYPE);
  if (seconds < 0 || seconds > DELAY_SECONDS_MAX) {
    throw invalidValue(
      String(seconds),
      'DelaySeconds',
      `DelaySeconds must be >= 0 and <= ${DELAY_SECONDS_MAX}.`,
    );
  }
  // On FIFO queues 0 means the queue's own delay.
  return queue.fifo ? queue.delayMs : seconds * 1000;
}

/** Builds the response for a sent message. Throws if the broker rejected the message. */
export function sentMessage(
  queue: Queue,
  prepared: PreparedMessage,
  outcome: SendOutcome | undefined,
): SentMessage {
  if (outcome === undefined) throw toAwsError('sqs', undefined);
  if (!outcome.ok) throw toAwsError('sqs', outcome.error);
  // Both the JSON and the XML writer omit undefined fields.
  return {
    MD5OfMessageBody: prepared.bodyMd5,
    MessageId: outcome.id,
    MD5OfMessageAttributes: prepared.attributesMd5,
    MD5OfMessageSystemAttributes: prepared.systemAttributesMd5,
    SequenceNumber: queue.fifo ? sequenceNumber(queue.record.createdAt, outcome.sequence) : undefined,
  };
}

/** Serializes the response fields as JSON. Only the id needs escaping: it may come from another protocol. */
export function sentFieldsJson(sent: SentMessage): string {
  let out = `"MD5OfMessageBody":"${sent.MD5OfMessageBody}","MessageId":${jsonString(sent.MessageId)}`;
  if (sent.MD5OfMessageAttributes !== undefined) {
    out += `,"MD5OfMessageAttributes":"${sent.MD5OfMessageAttributes}"`;
  }
  if (sent.MD5OfMessageSystemAttributes !== undefined) {
    out += `,"MD5OfMessageSystemAttributes":"${sent.MD5OfMessageSystemAttributes}"`;
  }
  if (sent.SequenceNumber !== undefined) out += `,"SequenceNumber":"${sent.SequenceNumber}"`;
  return out;
}
