import type { ChannelName } from '../../../../core/channel-name.ts';
import type { OutgoingMessage, StoredMessage } from '../../../../core/message.ts';
import type { AwsConfig } from '../../config/config.ts';
import { topicArn } from '../../shared/names.ts';
import type { Content } from '../publishing/publication.ts';
import { decodeAttributes, encodeAttributes } from '../../wire/message-attributes.ts';
import { md5Hex } from '../../wire/md5.ts';
import { decodeOrigin, encodeOrigin } from '../../wire/origin.ts';

/** Builds the message for a delivery queue. Its body is the published text, and the other fields are stored beside it. */
export function webhookCopy(
  channel: ChannelName,
  config: AwsConfig,
  topic: string,
  content: Content,
): OutgoingMessage {
  const { attributes, messageId, senderId } = content;
  const body = Buffer.from(content.text, 'utf8');
  const canonical = attributes.length > 0 ? encodeAttributes(attributes) : undefined;
  const origin = encodeOrigin({
    messageId,
    bodyMd5: md5Hex(body),
    sentAt: content.timestamp,
    senderId,
    groupId: content.groupId,
    dedupId: undefined,
    traceHeader: content.traceHeader,
    topicArn: topicArn(config, topic),
    subject: content.subject,
    attributes: canonical,
    attributesMd5: canonical === undefined ? undefined : md5Hex(canonical),
  });
  return { channel, body, id: messageId, clientId: senderId, origin: { protocol: 'aws', bytes: origin } };
}

/** Decodes a `webhookCopy`. Returns undefined for a message that something else wrote to the queue. */
export function contentOf(message: StoredMessage): Content | undefined {
  const origin = message.origin?.protocol === 'aws' ? decodeOrigin(message.origin.bytes) : undefined;
  if (origin === undefined) return undefined;
  const { body } = message;
  return {
    messageId: origin.messageId,
    timestamp: origin.sentAt,
    subject: origin.subject,
    text: Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString('utf8'),
    attributes: origin.attributes === undefined ? [] : decodeAttributes(Buffer.from(origin.attributes)),
    senderId: origin.senderId,
    groupId: origin.groupId,
    dedupId: undefined,
    traceHeader: origin.traceHeader,
    sequenceNumber: undefined,
  };
}
