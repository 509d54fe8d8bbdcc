import { randomUUID } from 'node:crypto';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { SQS, type Message as SqsMessage, type MessageAttributeValue } from '@aws-sdk/client-sqs';
import type { Received } from '../compare.js';
import { arn, awsName } from '../model/kinds/aws.js';
import { fromBytes, outcomeOf, toBytes, type Attribute, type Message, type Resource } from '../script.js';
import type { World } from '../world/world.js';
import { oneByOne, toTable, type Client } from './client.js';

function open(world: World) {
  const endpoint = `http://127.0.0.1:${world.broker.port('aws')}`;
  const credentials = { accessKeyId: 'explorer', secretAccessKey: 'secret' };
  const options = {
    endpoint,
    credentials,
    region: 'us-east-1',
    defaultsMode: 'standard',
    maxAttempts: 1,
  } as const;
  const clients = { sqs: new SQS(options), sns: new SNS(options), events: new EventBridge(options) };
  for (const client of Object.values(clients)) world.onClose(() => client.destroy());
  return { ...clients, queueUrl: (queue: Resource) => `${endpoint}/000000000000/${awsName(queue)}` };
}

function encodeFields(target: Resource, message: Message) {
  return {
    MessageGroupId: message.key,
    MessageDeduplicationId: target.isGrouped ? (message.id ?? randomUUID()) : undefined,
    MessageAttributes: toTable(message, ([, value, type]) =>
      type === 'bytes'
        ? { DataType: 'Binary', BinaryValue: Buffer.from(value, 'base64') }
        : { DataType: type ? 'Number' : 'String', StringValue: value },
    ),
  };
}

function decodeAttribute([name, { DataType, StringValue = '', BinaryValue }]: [
  string,
  MessageAttributeValue,
]): Attribute {
  if (BinaryValue) return [name, Buffer.from(BinaryValue).toString('base64'), 'bytes'];
  if (DataType === 'Number')
    return [name, StringValue, Number.isSafeInteger(Number(StringValue)) ? 'int' : 'long'];
  return [name, StringValue];
}

function decode({ Body = '', Attributes, MessageAttributes = {} }: SqsMessage): Received {
  return {
    body: fromBytes(Buffer.from(Body, 'polymq.encoding' in MessageAttributes ? 'base64' : 'utf8')),
    key: Attributes?.MessageGroupId,
    attributes: Object.entries(MessageAttributes).map(decodeAttribute),
  };
}

export const sqsClient: Client = {
  send(world, { to, messages }) {
    const { sqs, queueUrl } = world.shared(open);
    const queue = world.model.get(to);
    return oneByOne(messages, (message) =>
      sqs.sendMessage({
        QueueUrl: queueUrl(queue),
        MessageBody: toBytes(message.body).toString(),
        DelaySeconds: message.delayMinutes && message.delayMinutes * 60,
        ...encodeFields(queue, message),
      }),
    );
  },

  async receive(world, { from, outcomes, count, received }) {
    const { sqs, queueUrl } = world.shared(open);
    const QueueUrl = queueUrl(from);
    const released: (string | undefined)[] = [];
    await world.until('messages', async () => {
      const { Messages = [] } = await sqs.receiveMessage({
        QueueUrl,
        MaxNumberOfMessages: 10,
        VisibilityTimeout: 300,
        MessageAttributeNames: ['All'],
        MessageSystemAttributeNames: ['All'],
      });
      for (const message of Messages) {
        received.push(decode(message));
        const outcome = outcomeOf(outcomes, received.at(-1)!);
        if (outcome === 'ack') await sqs.deleteMessage({ QueueUrl, ReceiptHandle: message.ReceiptHandle });
        if (outcome === 'release') released.push(message.ReceiptHandle);
      }
      return received.length >= count;
    });
    for (const ReceiptHandle of released)
      await sqs.changeMessageVisibility({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 });
  },
};

export const snsClient: Client = {
  send(world, { to, messages }) {
    const topic = world.model.get(to);
    return oneByOne(messages, (message) =>
      world.shared(open).sns.publish({
        TopicArn: arn('sns', awsName(topic)),
        Message: toBytes(message.body).toString(),
        ...encodeFields(topic, message),
      }),
    );
  },
};

export const eventBridgeClient: Client = {
  send: (world, { to, messages }) =>
    oneByOne(messages, async ({ body }) => {
      const entry = {
        EventBusName: to,
        Source: 'explorer',
        DetailType: 'test',
        Detail: toBytes(body).toString(),
      };
      const { FailedEntryCount, Entries } = await world.shared(open).events.putEvents({ Entries: [entry] });
      if (FailedEntryCount !== 0) throw new Error(JSON.stringify(Entries));
    }),
};

export async function createApiDestination(world: World, { name, type }: Resource): Promise<void> {
  const { events } = world.shared(open);
  const { ConnectionArn } = await events.createConnection({
    Name: name,
    AuthorizationType: 'API_KEY',
    AuthParameters: {
      ApiKeyAuthParameters: { ApiKeyName: 'key', ApiKeyValue: 'secret' },
      InvocationHttpParameters: type ? { BodyParameters: [{ Key: 'added', Value: 'yes' }] } : undefined,
    },
  });
  const InvocationEndpoint = `http://${await world.webhooks.address()}/${name}`;
  await events.createApiDestination({ Name: name, ConnectionArn, HttpMethod: 'POST', InvocationEndpoint });
}

export const webhookClient: Client = {
  read: async ({ webhooks }, { name }) =>
    (webhooks.bodies.get(name) ?? []).map((body) => ({
      body: fromBytes(body).replace(',"added":"yes"', ''),
    })),
};
