import { isUtf8 } from 'node:buffer';
import { BrokerError } from '../../../../core/errors.js';
import type { TopicMessage } from '../../../kit/resources/resources.js';
import type { Input } from '../../requests/input.js';
import { ATTRIBUTE_TAG, attributeOfTag, isSystemTag, SYSTEM_TAGS } from '../../sqs/messages/message-tags.js';
import type { Topic } from '../topics/topic-registry.js';

/** Converts an admin API message to Publish parameters. Throws `invalid-argument` if that is impossible. */
export function publishInput(topic: Topic, message: TopicMessage): Input {
  const { body, tags, metadata = '', properties } = message;
  if (!isUtf8(body))
    throw invalid('SNS accepts only UTF-8 text. Encode a binary body, for example as base64.');
  if (metadata !== '' && message.moveId === undefined)
    throw invalid('SNS messages have no metadata (--metadata). Use a tag instead.');
  return {
    Message: Buffer.from(body).toString('utf8'),
    Subject: properties?.['Subject'] ?? tags.get(SYSTEM_TAGS.subject),
    MessageStructure: properties?.['MessageStructure'],
    MessageAttributes: attributesOf(message),
    MessageGroupId: groupIdOf(topic, message),
    MessageDeduplicationId: deduplicationIdOf(topic, message),
  };
}

function groupIdOf({ fifo }: Topic, { groupId, tags }: TopicMessage): string | undefined {
  const id = groupId ?? tags.get(SYSTEM_TAGS.groupId);
  if (id === undefined && fifo) throw invalid('A FIFO topic requires a MessageGroupId (--group).');
  return id;
}

function deduplicationIdOf(
  topic: Topic,
  { deduplicationId, moveId, tags }: TopicMessage,
): string | undefined {
  if (!topic.fifo) {
    if (deduplicationId === undefined) return undefined;
    throw invalid('Only FIFO topics take a MessageDeduplicationId (--dedup-id).');
  }
  const id = deduplicationId ?? moveId ?? tags.get(SYSTEM_TAGS.dedupId);
  if (id !== undefined || topic.contentBasedDedup) return id;
  throw invalid(
    'A FIFO topic without ContentBasedDeduplication requires a MessageDeduplicationId (--dedup-id).',
  );
}

/** An attribute has its given type, or the one that it was saved with from SQS. A tag `sqs_attr_{name}` of the form `{type}|{value}` keeps its type. Any other tag becomes a String attribute. */
export function attributesOf({ tags, attributeTypes, saved }: TopicMessage): Input {
  const savedTypes = (saved?.protocol ?? 'aws') === 'aws' ? saved?.attributeTypes : undefined;
  const attributes = new Map<string, Input>();
  for (const [tag, text] of tags) {
    const DataType = attributeTypes?.get(tag) ?? savedTypes?.get(tag);
    if (DataType !== undefined)
      attributes.set(tag, {
        DataType,
        [DataType.startsWith('Binary') ? 'BinaryValue' : 'StringValue']: text,
      });
    if (DataType !== undefined || isSystemTag(tag)) continue;
    const typed = tag.startsWith(ATTRIBUTE_TAG)
      ? attributeOfTag(tag.slice(ATTRIBUTE_TAG.length), text)
      : undefined;
    const { name, dataType, value } = typed ?? { name: tag, dataType: 'String', value: text };
    const field =
      typeof value === 'string'
        ? { StringValue: value }
        : { BinaryValue: Buffer.from(value).toString('base64') };
    attributes.set(name, { DataType: dataType, ...field });
  }
  return Object.fromEntries(attributes);
}

function invalid(reason: string): BrokerError {
  return new BrokerError('invalid-argument', reason);
}
