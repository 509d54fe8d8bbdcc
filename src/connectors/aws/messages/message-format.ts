import { isUtf8 } from 'node:buffer';
import { fromBase64 } from '../../../base/base64.ts';
import { readBodyObject } from '../../../base/body-json.ts';
import type { BrowsedMessage, Replacement } from '../../../core/browse-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Tags } from '../../../core/message.ts';
import {
  changesOf,
  deadLetterOf,
  editTags,
  formerName,
  keptFields,
  type DeadLetterOrigin,
  type MessageFormat,
  type Redrive,
} from '../../kit/resources/message-format.ts';
import { isTable } from '../../../input/schemas/read.ts';
import { attributeTexts, SQS_VIEW } from './event-views.ts';
import { brokerErrorOf } from '../shared/calls/in-process-call.ts';
import { groupOfChannel } from '../shared/names.ts';
import { readMessageAttributes } from '../sqs/messages/message-attributes.ts';
import { groupPlace } from '../sqs/messages/message-group-channel.ts';
import { ATTRIBUTE_TAG, SYSTEM_TAGS } from '../sqs/messages/message-tags.ts';
import { dedupIdOf, ENCODING_ATTRIBUTE, sqsViewOf } from '../sqs/messages/sqs-view.ts';
import { md5Hex } from '../wire/md5.ts';
import {
  attributeSize,
  decodeAttributes,
  encodeAttributes,
  type MessageAttribute,
} from '../wire/message-attributes.ts';
import { decodeOrigin, encodeOrigin, type SqsOrigin } from '../wire/origin.ts';
import { isLegalText } from '../wire/text.ts';

/** A message that SQS or SNS sent, decoded. */
interface Draft {
  readonly origin: SqsOrigin;
  readonly body: Uint8Array;
  readonly attributes: readonly MessageAttribute[];
}

/** The messages of SQS queues. An edited message gets a new MessageId. */
export const SQS_FORMAT: MessageFormat = {
  protocol: 'aws',
  show(browsed, queue) {
    const { message } = browsed;
    const view = sqsViewOf(message);
    const attributes = view.attributes?.() ?? [];
    return {
      // The body of another protocol's message may reach SQS clients in base64.
      body: view.hasPlainId ? message.body : Buffer.from(view.body),
      attributes: attributeTexts(attributes),
      attributeTypes: new Map(attributes.map(({ name, dataType }) => [name, dataType])),
      searchTexts: [view.dedupId, view.traceHeader],
      messageId: SQS_VIEW.idOf(message),
      groupId: view.groupId ?? groupOfChannel(queue.channel, browsed.channel),
      properties: {
        SenderId: view.senderId,
        SentTimestamp: String(view.sentAt ?? browsed.enqueuedAt),
        MessageDeduplicationId: dedupIdOf(view, browsed),
        AWSTraceHeader: view.traceHeader,
      },
      deadLetter: deadLetterOf(browsed, queue, 'maxReceiveCount') ?? snsDeadLetterOf(message.tags),
    };
  },
  rewrite(browsed, redrive) {
    const { origin: stored, body, tags } = browsed.message;
    const origin = stored?.protocol === 'aws' ? decodeOrigin(stored.bytes) : undefined;
    if (origin === undefined) return editForeign(browsed, redrive);
    if (redrive.edit === undefined && !tags.has(SYSTEM_TAGS.deadLetterReason)) return undefined;
    const attributes = origin.attributes === undefined ? [] : decodeAttributes(origin.attributes);
    const draft = edited({ origin, body, attributes }, redrive);
    const isForEndpoint = redrive.target.resource?.kind === 'sns-subscription';
    return replacementOf(browsed, isForEndpoint ? asPublished(draft, tags) : draft);
  },
  placeOf: ({ broker, channel }, groupId) => groupPlace(broker, channel, groupId),
};

/** Edits another protocol's message. The edit is in the terms of SQS, where tags have types and a binary body is base64. */
function editForeign(browsed: BrowsedMessage, redrive: Redrive): Replacement | undefined {
  const { shown, edit } = redrive;
  if (edit === undefined) return undefined;
  const { tags, body: stored } = browsed.message;
  const changes = new Map<string, string | undefined>();
  for (const [name, text] of changesOf(shown.attributes, edit.attributes)) {
    const tag = ATTRIBUTE_TAG + name;
    if (text === undefined || !tags.has(tag)) changes.set(name, text);
    if (tags.has(tag)) changes.set(tag, text && `${shown.attributeTypes?.get(name) ?? 'String'}|${text}`);
  }
  const isEncoded =
    shown.body.length !== stored.length && (edit.attributes ?? shown.attributes).has(ENCODING_ATTRIBUTE.name);
  const text = isEncoded && edit.body !== undefined ? Buffer.from(edit.body).toString() : undefined;
  const body = (text === undefined ? undefined : fromBase64(text)) ?? edit.body;
  return editTags(browsed, { ...redrive, edit: { body } }, changes);
}

function snsDeadLetterOf(tags: Tags): DeadLetterOrigin | undefined {
  const reason = tags.get(SYSTEM_TAGS.deadLetterReason);
  if (reason === undefined) return undefined;
  const source = tags.get(SYSTEM_TAGS.deadLetterSource) as ChannelName | undefined;
  return { source, reason, deliveryCount: Number(tags.get(SYSTEM_TAGS.deadLetterAttempts) ?? 0) };
}

function edited(draft: Draft, { edit, newId, target }: Redrive): Draft {
  if (edit === undefined) return draft;
  const { body = draft.body } = edit;
  if (
    edit.body !== undefined &&
    (body.length === 0 || !isUtf8(body) || !isLegalText(Buffer.from(body).toString()))
  )
    throw new BrokerError(
      'invalid-argument',
      'The body of an SQS message must be UTF-8 text that is not empty and has no control characters.',
    );
  const attributes =
    edit.attributes === undefined ? draft.attributes : typed(edit.attributes, draft.attributes);
  const bytes = attributes.reduce((sum, attribute) => sum + attributeSize(attribute), body.length);
  const settings = target.resource?.describe().definition['attributes'];
  const bytesMax = Number((isTable(settings) ? settings['MaximumMessageSize'] : undefined) ?? Infinity);
  if (bytes > bytesMax)
    throw new BrokerError(
      'invalid-argument',
      `The edited message has ${bytes} bytes, but the MaximumMessageSize of '${target.channel}' is ${bytesMax}.`,
    );
  return { origin: { ...draft.origin, messageId: newId() }, body, attributes };
}

/** Validates attributes as SendMessage does. One that the message already had keeps its data type. */
function typed(texts: Tags, before: readonly MessageAttribute[]): readonly MessageAttribute[] {
  const textsBefore = attributeTexts(before);
  const entries = [...texts].map(([name, text]) => {
    const former = formerName(name, textsBefore, texts);
    const DataType = before.find((attribute) => attribute.name === former)?.dataType ?? 'String';
    return [
      name,
      { DataType, [DataType.startsWith('Binary') ? 'BinaryValue' : 'StringValue']: text },
    ] as const;
  });
  try {
    return readMessageAttributes({ MessageAttributes: Object.fromEntries(entries) });
  } catch (caught) {
    throw brokerErrorOf(caught);
  }
}

/** A subscription's delivery queue holds messages as they were published, and adds the envelope to each POST. */
function asPublished(draft: Draft, tags: Tags): Draft {
  const rawId = tags.get(SYSTEM_TAGS.snsMessageId);
  const envelope = rawId === undefined ? readBodyObject(Buffer.from(draft.body).toString()) : undefined;
  const text = (name: string): string | undefined =>
    typeof envelope?.[name] === 'string' ? envelope[name] : undefined;
  const message = text('Message');
  const messageId = rawId ?? text('MessageId');
  // The origin format has room for a UUID only.
  const origin =
    messageId?.length === draft.origin.messageId.length ? { ...draft.origin, messageId } : draft.origin;
  if (message === undefined) return { ...draft, origin };
  const published = envelope?.['MessageAttributes'];
  const attributes = Object.entries(isTable(published) ? published : {}).flatMap(([name, one]) => {
    const { Type: dataType, Value: value } = isTable(one) ? one : {};
    if (typeof dataType !== 'string' || typeof value !== 'string') return [];
    return { name, dataType, value: dataType.startsWith('Binary') ? Buffer.from(value, 'base64') : value };
  });
  return {
    origin: { ...origin, subject: text('Subject'), topicArn: text('TopicArn') },
    body: Buffer.from(message),
    attributes,
  };
}

/** The copy has new checksums, and none of the tags of an SNS dead letter. */
function replacementOf(browsed: BrowsedMessage, { origin, body, attributes }: Draft): Replacement {
  const canonical = attributes.length === 0 ? undefined : encodeAttributes(attributes);
  const bytes = encodeOrigin({
    ...origin,
    bodyMd5: md5Hex(body),
    plainBody: false,
    attributes: canonical,
    attributesMd5: canonical && md5Hex(canonical),
  });
  const tags = new Map([...browsed.message.tags].filter(([name]) => name === SYSTEM_TAGS.snsMessageId));
  return { ...keptFields(browsed), id: origin.messageId, body, tags, origin: { protocol: 'aws', bytes } };
}
