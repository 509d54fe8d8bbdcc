import { isUtf8 } from 'node:buffer';
import { invalidArgument } from '../../../../core/errors.ts';
import type { Tags } from '../../../../core/message.ts';
import { attributeTags } from '../../../kit/portable/message.ts';
import type { AdminMessage } from '../../../kit/resources/resources.ts';
import { attributesInput, decodeBody, groupIdOf } from '../../messages/portable/input.ts';
import type { Input } from '../../shared/calls/input.ts';
import { SYSTEM_TAGS } from '../../sqs/messages/message-tags.ts';
import type { Topic } from '../topics/topic-registry.ts';

/** Converts an admin API message to Publish parameters. Throws `invalid-argument` if that is impossible. */
export function publishInput(topic: Topic, message: AdminMessage): Input {
  const { body, fields } = message;
  const { metadata = '', subject } = message.properties;
  const tags = attributeTags(message.attributes);
  if (!isUtf8(body))
    throw invalidArgument('SNS accepts only UTF-8 text. Encode a binary body, for example as base64.');
  if (metadata !== '' && message.moveId === undefined)
    throw invalidArgument('SNS messages have no metadata (--metadata). Use a tag instead.');
  const groupId = message.groupId ?? tags.get(SYSTEM_TAGS.groupId) ?? groupIdOf(message);
  if (groupId === undefined && topic.fifo)
    throw invalidArgument('A FIFO topic requires a MessageGroupId (--group).');
  return {
    Message: decodeBody(message),
    Subject: fields?.['Subject'] ?? tags.get(SYSTEM_TAGS.subject) ?? subject,
    MessageStructure: fields?.['MessageStructure'],
    MessageAttributes: attributesInput(message),
    MessageGroupId: groupId,
    MessageDeduplicationId: deduplicationIdOf(topic, message, tags),
  };
}

function deduplicationIdOf(
  topic: Topic,
  { deduplicationId, moveId }: AdminMessage,
  tags: Tags,
): string | undefined {
  if (!topic.fifo) {
    if (deduplicationId === undefined) return undefined;
    throw invalidArgument('Only FIFO topics take a MessageDeduplicationId (--dedup-id).');
  }
  const id = deduplicationId ?? moveId ?? tags.get(SYSTEM_TAGS.dedupId);
  if (id !== undefined || topic.contentBasedDedup) return id;
  throw invalidArgument(
    'A FIFO topic without ContentBasedDeduplication requires a MessageDeduplicationId (--dedup-id).',
  );
}
