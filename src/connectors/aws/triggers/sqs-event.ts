import type { Delivery } from '../../../core/queue-types.ts';
import { queueArn } from '../shared/names.ts';
import { configFor, defaultRegion, namespaceOf } from '../shared/namespaces.ts';
import type { Queue } from '../sqs/queues/queue-registry.ts';
import { readSystemSelection } from '../sqs/receiving/attribute-selection.ts';
import { ReceivedMessage } from '../sqs/receiving/received-message.ts';
import type { AwsContext } from '../shared/context.ts';

const ALL_SYSTEM_ATTRIBUTES = readSystemSelection([['All']]);

/** One element of `Records` in Lambda's SQS event. */
export interface SqsRecord {
  readonly messageId: string;
  readonly receiptHandle: string;
  readonly body: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly messageAttributes: Readonly<Record<string, object>>;
  readonly md5OfMessageAttributes: string | undefined;
  readonly md5OfBody: string;
  readonly eventSource: 'aws:sqs';
  readonly eventSourceARN: string;
  readonly awsRegion: string;
}

/** The record of a delivery whose lease of `leaseMs` starts now. It has what ReceiveMessage would return, under Lambda's names. */
export function sqsRecord(
  services: AwsContext,
  queue: Queue,
  delivery: Delivery,
  leaseMs: number,
): SqsRecord {
  const { broker, clock } = services;
  // A declared queue has no region of its own, and gets the one that most clients see it in.
  const config = configFor(services.config, {
    region: queue.record.region ?? defaultRegion(services.config),
  });
  const message = new ReceivedMessage(
    { ...delivery, message: delivery.message, leaseEndsAt: clock.now() + leaseMs },
    {
      config,
      queue,
      channel: broker.resolve(queue.channel),
      leaseMs,
      system: ALL_SYSTEM_ATTRIBUTES,
      attributes: 'all',
    },
  );
  const attributes = Object.entries(message.MessageAttributes ?? {}).map(
    ([name, { StringValue: stringValue, BinaryValue: binaryValue, DataType: dataType }]) =>
      [name, { stringValue, binaryValue, stringListValues: [], binaryListValues: [], dataType }] as const,
  );
  return {
    messageId: message.MessageId,
    receiptHandle: message.ReceiptHandle,
    body: message.Body,
    attributes: message.Attributes ?? {},
    messageAttributes: Object.fromEntries(attributes),
    md5OfMessageAttributes: message.MD5OfMessageAttributes,
    md5OfBody: message.MD5OfBody,
    eventSource: 'aws:sqs',
    eventSourceARN: queueArn(config, queue.name),
    awsRegion: namespaceOf(config, queue.name).region,
  };
}
