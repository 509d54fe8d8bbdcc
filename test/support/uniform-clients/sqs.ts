import { randomUUID } from 'node:crypto';
import { SQS, type Message as SqsMessage, type MessageAttributeValue } from '@aws-sdk/client-sqs';
import { ACCOUNT, arnOf, BATCH_MAX, inBatches, isRetryableInAws, openAws, type AwsSession } from './aws.ts';
import type { Client, ConsumeOptions, Consumer, Delivery, Message, Protocol } from './client.ts';
import { defined, mapValues, toSeconds } from './parts.ts';

const WAIT_SECONDS_MAX = 20;

export interface SqsClient extends Client {
  readonly sqs: SQS;
  readonly urlOf: (name: string) => string;
  consume(name: string, options?: ConsumeOptions): Promise<Consumer<SqsDelivery>>;
}

interface SqsDelivery extends Delivery {
  readonly raw: SqsMessage;
}

export const isFifo = (name: string): boolean => name.endsWith('.fifo');
const fifoName = (name: string): string => (isFifo(name) ? name : `${name}.fifo`);

function encodeAttribute(value: unknown): MessageAttributeValue {
  if (Buffer.isBuffer(value)) return { DataType: 'Binary', BinaryValue: value };
  const isNumber = typeof value === 'number' || typeof value === 'bigint';
  return { DataType: isNumber ? 'Number' : 'String', StringValue: String(value) };
}

/** A number that is not a plain integer stays text, so that no digit changes. */
function decodeAttribute({ DataType, StringValue = '', BinaryValue }: MessageAttributeValue): unknown {
  if (BinaryValue) return Buffer.from(BinaryValue);
  if (DataType !== 'Number' || !/^(0|-?[1-9]\d*)$/.test(StringValue)) return StringValue;
  return Number.isSafeInteger(Number(StringValue)) ? Number(StringValue) : BigInt(StringValue);
}

/** The fields that SQS and SNS have in common. */
export function encodeFields(name: string, { key, id, attributes }: Message) {
  return {
    MessageGroupId: key ?? (isFifo(name) ? 'default' : undefined),
    MessageDeduplicationId: isFifo(name) && id !== '' ? (id ?? randomUUID()) : undefined,
    MessageAttributes: attributes && mapValues(attributes, encodeAttribute),
  };
}

function decode(raw: SqsMessage): SqsDelivery {
  const attributes = mapValues(raw.MessageAttributes, decodeAttribute);
  return {
    body: Buffer.from(raw.Body ?? '', 'polymq.encoding' in attributes ? 'base64' : 'utf8'),
    attributes,
    key: raw.Attributes?.MessageGroupId,
    id: raw.MessageId,
    traceContext: raw.Attributes?.AWSTraceHeader,
    deliveryCount: Number(raw.Attributes?.ApproximateReceiveCount) - 1,
    raw,
  };
}

export function openSqs({ config, call, cut }: AwsSession): SqsClient {
  const client = new SQS(config);
  const urlOf = (name: string): string => `${config.endpoint}/${ACCOUNT}/${name}`;
  return {
    sqs: client,
    urlOf,
    async create(QueueName, { leaseMs, deadLetter } = {}) {
      const redrive = deadLetter && {
        deadLetterTargetArn: arnOf('sqs', isFifo(QueueName) ? fifoName(deadLetter.name) : deadLetter.name),
        maxReceiveCount: deadLetter.maxDeliveries,
      };
      const Attributes = defined({
        FifoQueue: isFifo(QueueName) ? 'true' : undefined,
        VisibilityTimeout: toSeconds(leaseMs)?.toString(),
        RedrivePolicy: redrive && JSON.stringify(redrive),
      });
      await client.createQueue({ QueueName, Attributes }, call);
    },
    async remove(name) {
      await client.deleteQueue({ QueueUrl: urlOf(name) }, call);
    },
    async send(name, messages) {
      const QueueUrl = urlOf(name);
      const entries = messages.map((message) => ({
        MessageBody: message.body.toString(),
        MessageSystemAttributes:
          message.traceContext === undefined
            ? undefined
            : { AWSTraceHeader: encodeAttribute(message.traceContext) },
        DelaySeconds: toSeconds(message.delayMs),
        ...encodeFields(name, message),
      }));
      if (entries.length === 1) await client.sendMessage({ QueueUrl, ...entries[0]! }, call);
      else await inBatches(entries, (Entries) => client.sendMessageBatch({ QueueUrl, Entries }, call));
    },
    async consume(name, { leaseMs } = {}) {
      const QueueUrl = urlOf(name);
      return {
        async take(max, waitMs) {
          const { Messages = [] } = await client.receiveMessage(
            {
              QueueUrl,
              MaxNumberOfMessages: Math.min(max, BATCH_MAX),
              WaitTimeSeconds: Math.min(Math.ceil(waitMs / 1000), WAIT_SECONDS_MAX),
              VisibilityTimeout: toSeconds(leaseMs),
              MessageAttributeNames: ['All'],
              MessageSystemAttributeNames: ['All'],
            },
            call,
          );
          return Messages.map(decode);
        },
        async ack(deliveries) {
          const entries = deliveries.map(({ raw }) => ({ ReceiptHandle: raw.ReceiptHandle }));
          if (entries.length === 1) await client.deleteMessage({ QueueUrl, ...entries[0]! }, call);
          else await inBatches(entries, (Entries) => client.deleteMessageBatch({ QueueUrl, Entries }, call));
        },
        async postpone(deliveries, ms) {
          for (const { raw } of deliveries)
            await client.changeMessageVisibility(
              { QueueUrl, ReceiptHandle: raw.ReceiptHandle, VisibilityTimeout: toSeconds(ms) },
              call,
            );
        },
        async release(deliveries) {
          const entries = deliveries.map(({ raw }) => ({
            ReceiptHandle: raw.ReceiptHandle,
            VisibilityTimeout: 0,
          }));
          if (entries.length === 1) await client.changeMessageVisibility({ QueueUrl, ...entries[0]! }, call);
          else
            await inBatches(entries, (Entries) =>
              client.changeMessageVisibilityBatch({ QueueUrl, Entries }, call),
            );
        },
      };
    },
    close: async () => cut(),
    cut,
  };
}

/** The same protocol with `.fifo` after every name. */
export function asFifo<C extends SqsClient>(protocol: Protocol<C>): Protocol<C> {
  return {
    ...protocol,
    name: `${protocol.name}-fifo`,
    guarantees: { ...protocol.guarantees, order: 'strict', deduplicatesMs: 300_000, ack: 'durable' },
    channelOf: (name) => protocol.channelOf(fifoName(name)),
    async connect(endpoint, signal) {
      const client = await protocol.connect(endpoint, signal);
      const renamed: Partial<SqsClient> = {
        urlOf: (name) => client.urlOf(fifoName(name)),
        create: (name, options) => client.create(fifoName(name), options),
        remove: (name) => client.remove(fifoName(name)),
        send: (name, messages) => client.send(fifoName(name), messages),
        consume: (name, options) => client.consume(fifoName(name), options),
      };
      return { ...client, ...renamed };
    },
  };
}

export const sqs: Protocol<SqsClient> = {
  name: 'sqs',
  listener: 'aws',
  guarantees: {
    order: 'none',
    deduplicatesMs: 0,
    ack: 'answered',
    hasLease: true,
    settlesAnywhere: true,
    deadLetters: 'released',
  },
  channelOf: (name) => `sqs.${name}`,
  connect: async (endpoint, signal) => openSqs(openAws(endpoint, signal)),
  isRetryable: isRetryableInAws,
};

export const sqsFifo = asFifo(sqs);
