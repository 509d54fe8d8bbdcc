import { fromBase64 } from '../../../../base/base64.ts';
import { NO_TAGS, type NeutralView } from '../../../../core/message.ts';
import { decodeAttributes, type MessageAttribute } from '../../wire/message-attributes.ts';
import { decodeOrigin } from '../../wire/origin.ts';

export const ATTRIBUTE_TAG = 'sqs_attr_';

/** Tags that the connector sets itself and that are not message attributes. */
export const SYSTEM_TAGS = {
  messageId: 'sqs_message_id',
  senderId: 'sqs_sender_id',
  groupId: 'sqs_group_id',
  dedupId: 'sqs_dedup_id',
  traceHeader: 'sqs_trace_header',
  snsMessageId: 'sns_message_id',
  topicArn: 'sns_topic_arn',
  subject: 'sns_subject',
  /** On a subscription's dead letter: the queue that it was meant for, why it did not get there, and the deliveries that were tried. */
  deadLetterSource: 'sns_dead_letter_source',
  deadLetterReason: 'sns_dead_letter_reason',
  deadLetterAttempts: 'sns_dead_letter_attempts',
} as const;

const SYSTEM_TAG_NAMES: ReadonlySet<string> = new Set(Object.values(SYSTEM_TAGS));

export function isSystemTag(name: string): boolean {
  return SYSTEM_TAG_NAMES.has(name);
}

/** What other protocols see: the system tags, and `sqs_attr_{Name}` = `{DataType}|{value}` per attribute. */
export function sqsNeutralView(bytes: Uint8Array): NeutralView {
  const origin = decodeOrigin(bytes);
  if (origin === undefined) return { tags: NO_TAGS };
  const tags = new Map<string, string>();
  tags.set(SYSTEM_TAGS.messageId, origin.messageId);
  tags.set(SYSTEM_TAGS.senderId, origin.senderId);
  const set = (name: string, value: string | undefined): void => {
    if (value !== undefined) tags.set(name, value);
  };
  set(SYSTEM_TAGS.groupId, origin.groupId);
  set(SYSTEM_TAGS.dedupId, origin.dedupId);
  set(SYSTEM_TAGS.traceHeader, origin.traceHeader);
  set(SYSTEM_TAGS.topicArn, origin.topicArn);
  set(SYSTEM_TAGS.subject, origin.subject);
  if (origin.attributes !== undefined) {
    for (const attribute of decodeAttributes(origin.attributes)) {
      tags.set(ATTRIBUTE_TAG + attribute.name, attributeTag(attribute));
    }
  }
  return { id: origin.messageId, tags };
}

function attributeTag({ dataType, value }: MessageAttribute): string {
  return `${dataType}|${typeof value === 'string' ? value : Buffer.from(value).toString('base64')}`;
}

/** Parses an attribute tag. Returns undefined unless it has the form `{DataType}|{value}`. */
export function attributeOfTag(name: string, tag: string): MessageAttribute | undefined {
  const bar = tag.indexOf('|');
  if (bar <= 0) return undefined;
  const dataType = tag.slice(0, bar);
  const text = tag.slice(bar + 1);
  if (!/^(String|Number|Binary)(\..+)?$/.test(dataType)) return undefined;
  if (!dataType.startsWith('Binary')) return { name, dataType, value: text };
  const bytes = fromBase64(text);
  return bytes === undefined ? undefined : { name, dataType, value: bytes };
}
