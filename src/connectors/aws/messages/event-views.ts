import { percentDecode } from '../../../base/percent.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { NO_TAGS, type Tags } from '../../../core/message.ts';
import {
  PLAIN_VIEW,
  type PropertyTexts,
  type ProtocolView,
  type ContentDetails,
} from '../../../core/ports/observer.ts';
import { SYSTEM_TAGS } from '../sqs/messages/message-tags.ts';
import { sqsViewOf } from '../sqs/messages/sqs-view.ts';
import type { MessageAttribute } from '../wire/message-attributes.ts';
import { isBodyOnly } from '../wire/origin.ts';
import { numberTypeOf } from '../../kit/portable/message.ts';

const AWS_DETAILS: ContentDetails = {
  propertyAliases: { MessageGroupId: 'groupId', deduplicationId: 'MessageDeduplicationId' },
  untracedProperties: [
    'ApproximateReceiveCount',
    'ApproximateFirstReceiveTimestamp',
    'SequenceNumber',
    'DeadLetterQueueSourceArn',
    'DelaySeconds',
  ],
};

/** How SQS queues appear in message events. */
export const SQS_VIEW: ProtocolView = {
  ...PLAIN_VIEW,
  idOf: (message) =>
    message.origin?.protocol === 'aws' ? message.id : (message.tags.get(SYSTEM_TAGS.messageId) ?? message.id),
  contentOf(message) {
    const { origin } = message;
    const readProperties = (): PropertyTexts => {
      const { groupId, senderId, sentAt, dedupId, traceHeader } = sqsViewOf(message);
      return {
        groupId,
        SenderId: senderId,
        SentTimestamp: sentAt?.toString(),
        MessageDeduplicationId: dedupId,
        AWSTraceHeader: traceHeader,
      };
    };
    if (origin?.protocol === 'aws' && isBodyOnly(origin.bytes))
      return {
        body: message.body,
        attributes: NO_TAGS,
        readProperties,
        stored: message,
        details: AWS_DETAILS,
      };
    const view = sqsViewOf(message);
    // The body of another protocol's message may reach SQS clients in base64.
    const body = view.hasPlainId ? message.body : Buffer.from(view.body);
    const attributes = view.attributes?.() ?? [];
    return {
      body,
      attributes: attributeTexts(attributes),
      readProperties,
      stored: message,
      details: detailsOf(attributes),
    };
  },
  unsearchedProperties: ['SenderId', 'SentTimestamp'],
  groupIdOf: (encoded) => percentDecode(encoded) ?? encoded,
  leaseTerm: 'visibility timeout',
  deliveryLimitTerm: 'maxReceiveCount',
};

/** The name of a subscription's delivery queue: its topic's channel, then `.s.` and its id. */
const DELIVERY_QUEUE = /^(.+)\.s\.[^.]+$/;

/** Of the internal channels of SNS, only the delivery queues have events, which are reported on their topic. */
export const SNS_VIEW: ProtocolView = {
  ...SQS_VIEW,
  transitOf: () => 'internal',
  resourceOf: (channel) => DELIVERY_QUEUE.exec(channel)?.[1] as ChannelName | undefined,
};

/** Message attributes by name, with binary values in base64. */
export function attributeTexts(attributes: readonly MessageAttribute[]): Tags {
  return new Map(
    attributes.map(({ name, value }) => [
      name,
      typeof value === 'string' ? value : Buffer.from(value).toString('base64'),
    ]),
  );
}

/** Adds bytes as text, and numbers without padding zeros. */
export function detailsOf(attributes: readonly MessageAttribute[]): ContentDetails {
  const otherValues: [string, string][] = [];
  for (const { name, dataType, value } of attributes) {
    if (typeof value !== 'string') otherValues.push([name, Buffer.from(value).toString()]);
    else if (dataType.startsWith('Number') && numberTypeOf(value) === 'number')
      otherValues.push([name, String(Number(value))]);
  }
  return otherValues.length === 0 ? AWS_DETAILS : { ...AWS_DETAILS, otherValues };
}
