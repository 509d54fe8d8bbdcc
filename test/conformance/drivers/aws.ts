import { Agent } from 'node:https';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import type { Client, Driver, Target } from './driver.js';
import { answerTo, LARGE_BYTES, postNested } from './raw.js';

const ACCOUNT = '000000000000';
const LEASE_SECONDS = 600;

const arnOf = (service: string, name: string): string => `arn:aws:${service}:us-east-1:${ACCOUNT}:${name}`;
const attributesOf = (colour: string) => ({ colour: { DataType: 'String', StringValue: colour } });

function optionsOf({ port, authority: ca, login }: Target) {
  return {
    endpoint: `${ca === undefined ? 'http' : 'https'}://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: login?.user ?? 'test', secretAccessKey: login?.token ?? 'test' },
    maxAttempts: 1,
    ...(ca !== undefined && { requestHandler: { httpsAgent: new Agent({ ca }) } }),
  };
}

function connectSqs(target: Target): Client {
  const options = optionsOf(target);
  const sqs = new SQS(options);
  const at = (name: string) => ({ QueueUrl: `${options.endpoint}/${ACCOUNT}/${name}` });
  return {
    create: (QueueName) => sqs.createQueue({ QueueName }),
    remove: (name) => sqs.deleteQueue(at(name)),
    send: (name, MessageBody, colour) =>
      sqs.sendMessage({ ...at(name), MessageBody, MessageAttributes: attributesOf(colour) }),
    async receive(name) {
      const request = { ...at(name), VisibilityTimeout: LEASE_SECONDS, MessageAttributeNames: ['All'] };
      const [message] = (await sqs.receiveMessage(request)).Messages ?? [];
      if (message === undefined) return undefined;
      const { Body = '', MessageAttributes = {}, ReceiptHandle } = message;
      return {
        body: Body,
        attributes: Object.fromEntries(
          Object.entries(MessageAttributes).map(([key, { StringValue }]) => [key, StringValue]),
        ),
        ack: () => sqs.deleteMessage({ ...at(name), ReceiptHandle }),
        release: () => sqs.changeMessageVisibility({ ...at(name), ReceiptHandle, VisibilityTimeout: 0 }),
      };
    },
    close: () => sqs.destroy(),
  };
}

export const sqsDriver: Driver = {
  name: 'SQS',
  connector: 'aws',
  listener: 'aws',
  kind: 'sqs-queue',
  type: 'SQS queue',
  channelOf: (name) => `sqs.${name}`,
  connect: connectSqs,
  declare: (name) => ({ connectors: { aws: { queues: [name] } } }),
  loginSettings: (logins) => ({
    CONNECTORS_AWS_CREDENTIALS: logins.map(({ user, token }) => `${user}=${token}`).join(),
  }),
  errors: {
    unauthenticated: /security token included in the request is invalid|signature/,
    forbidden: /not authorized|denied/,
    unavailable: /injected|unavailable/i,
    tooLarge: /must be shorter than \d+ bytes|too long/,
  },
  tooLarge: { bytes: 1024 * 1024 + 1 },
  largeRequest: {
    begin: (port) =>
      answerTo(
        port,
        `POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: AmazonSQS.SendMessage\r\n` +
          `Content-Type: application/x-amz-json-1.0\r\nContent-Length: ${LARGE_BYTES}\r\n\r\n`,
        /\r\n\r\n/,
      ),
    refusal: /^HTTP\/1.1 403 /,
  },
  nesting: {
    send: (portOf, depth) =>
      postNested(portOf('aws'), '/', depth, {
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-target': 'AmazonSQS.ListQueues',
      }),
    refusal: /nest|deep/i,
  },
  connectionsVariable: 'CONNECTORS_AWS_CONNECTIONS_MAX',
  addressVariable: 'AWS_ENDPOINT_URL',
  leaseMs: LEASE_SECONDS * 1000,
  tagOf: (colour) => ['sqs_attr_colour', `String|${colour}`],
};

/** Publishes to a topic, and receives from a queue of the same name that is subscribed with raw delivery. */
export const snsDriver: Driver = {
  ...sqsDriver,
  name: 'SNS to SQS',
  entryOf: (name) => `sns.${name}`,
  unmatchedEvent: 'filtered',
  declare: (name) => {
    const subscriptions = [{ queue: name, attributes: { RawMessageDelivery: true } }];
    return { connectors: { aws: { queues: [name], topics: [{ name, subscriptions }] } } };
  },
  connect(target) {
    const [queues, sns] = [connectSqs(target), new SNS(optionsOf(target))];
    const create = async (name: string, filter = {}): Promise<void> => {
      await queues.create(name);
      const { TopicArn } = await sns.createTopic({ Name: name });
      const Attributes = { RawMessageDelivery: 'true', ...filter };
      await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', name), Attributes });
    };
    return {
      ...queues,
      create: (name) => create(name),
      createForRed: (name) => create(name, { FilterPolicy: '{"colour":["red"]}' }),
      async remove(name) {
        await sns.deleteTopic({ TopicArn: arnOf('sns', name) });
        await queues.remove(name);
      },
      send: (name, Message, colour) =>
        sns.publish({ TopicArn: arnOf('sns', name), Message, MessageAttributes: attributesOf(colour) }),
      close() {
        sns.destroy();
        queues.close();
      },
    };
  },
};
