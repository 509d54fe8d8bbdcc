import { flatList, flatMap, scalar, scalars, structure } from '../wire/shape.ts';

/** Shapes several SQS operations share. */
export const attributeValue = scalars('DataType', 'StringValue', 'BinaryValue');
export const messageAttributes = flatMap('MessageAttribute', attributeValue);
export const messageSystemAttributes = flatMap('MessageSystemAttribute', attributeValue);

/** The message fields of SendMessage and of each SendMessageBatch entry. */
export const outgoingFields = {
  MessageBody: scalar,
  DelaySeconds: scalar,
  MessageAttributes: messageAttributes,
  MessageSystemAttributes: messageSystemAttributes,
  MessageGroupId: scalar,
  MessageDeduplicationId: scalar,
} as const;

/** The result fields of SendMessage and of each SendMessageBatch entry. */
export const sentFields = {
  MessageId: scalar,
  MD5OfMessageBody: scalar,
  MD5OfMessageAttributes: scalar,
  MD5OfMessageSystemAttributes: scalar,
  SequenceNumber: scalar,
} as const;

export const failedEntries = flatList(
  'BatchResultErrorEntry',
  scalars('Id', 'SenderFault', 'Code', 'Message'),
);

export const queueUrlOnly = structure({ QueueUrl: scalar });
