import { CreateTopicCommand, PublishCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import {
  CreateQueueCommand,
  DeleteMessageCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import type { protos } from '@google-cloud/pubsub';
import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { QueuesClient } from 'kubemq-js';
import { afterAll, afterEach, beforeAll } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Fault, FaultInput } from '../../../src/core/ports/faults.ts';
import type { MessageEvent } from '../../../src/core/ports/observer.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { connectClients, subscriptionName, topicName, type Clients } from '../gcp/clients.ts';

export const HOUR_MS = 3_600_000;

export interface Received {
  readonly id: string;
  readonly body: string;
  /** Absent: the message was removed on delivery. */
  readonly ack?: () => Promise<unknown>;
}

/** One queue and the way to it, used through a real client that does not retry. */
export interface Line {
  /** What a publisher addresses: a topic, an exchange, or the queue itself. */
  readonly entry: string;
  readonly queue: string;
  /** `group` is a FIFO message group or an ordering key. */
  send(body: string, group?: string): Promise<unknown>;
  /** Does not wait. */
  receive(): Promise<readonly Received[]>;
}

const NO_RETRY = { retry: null };

/** A broker with the test API, and clients of all protocols. */
export class Rig {
  readonly running: RunningBroker;
  readonly events: MessageEvent[] = [];
  readonly sqs: SQSClient;
  readonly sns: SNSClient;
  readonly gcp: Clients;
  readonly kubemq: QueuesClient;
  readonly #connections = new Set<ChannelModel>();
  #names = 0;

  constructor(running: RunningBroker) {
    this.running = running;
    running.events.attach((event) => this.events.push({ ...event }));
    this.sqs = new SQSClient({ ...this.awsOptions, maxAttempts: 1 });
    this.sns = new SNSClient({ ...this.awsOptions, maxAttempts: 1 });
    this.gcp = connectClients(running.address('gcp').port);
    this.kubemq = new QueuesClient(this.kubemqOptions);
  }

  get awsOptions() {
    const credentials = { accessKeyId: 'test', secretAccessKey: 'secret' };
    return { endpoint: urlOf(this.running, 'aws'), region: 'us-east-1', credentials };
  }

  get kubemqOptions() {
    return {
      address: `127.0.0.1:${this.running.address('native-grpc').port}`,
      clientId: 'test',
      reconnectInterval: 0,
    };
  }

  name(): string {
    return `line-${++this.#names}`;
  }

  /** Calls a listener with JSON. */
  async http(listener: string, method: string, path: string, body?: unknown): Promise<Response> {
    const content = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    return fetch(urlOf(this.running, listener) + path, { method, ...(body === undefined ? {} : content) });
  }

  /** Posts JSON and returns the answer. Throws unless the status is 2xx. */
  async post<T>(listener: string, path: string, body: unknown): Promise<T> {
    const response = await this.http(listener, 'POST', path, body);
    if (!response.ok) throw new Error(`HTTP ${response.status}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  add(fault: FaultInput): Promise<Fault> {
    return this.post('api', '/api/v1/test/faults', fault);
  }

  async clear(): Promise<void> {
    await this.http('api', 'DELETE', '/api/v1/test/faults');
  }

  async advance(advanceMs: number): Promise<void> {
    await this.post('api', '/api/v1/test/clock', { advanceMs });
  }

  stats(queue: string) {
    const stats = this.running.broker.queueStats(channelName(queue));
    if (stats === undefined) throw new Error(`there is no queue ${queue}`);
    return { ...stats, held: stats.ready + stats.delayed + stats.inFlight };
  }

  faultEvents(): MessageEvent[] {
    return this.events.filter(({ event }) => event === 'fault');
  }

  /** `closed` resolves with the error that the connection ended with. */
  async amqp(): Promise<{ connection: ChannelModel; channel: ConfirmChannel; closed: Promise<unknown> }> {
    const connection = await connect(`amqp://127.0.0.1:${this.running.address('amqp').port}`, {
      noDelay: true,
    });
    this.#connections.add(connection);
    connection.on('error', () => undefined);
    connection.on('close', () => this.#connections.delete(connection));
    const closed = new Promise((resolve) => connection.on('close', resolve));
    return { connection, channel: await connection.createConfirmChannel(), closed };
  }

  async stop(): Promise<void> {
    this.sqs.destroy();
    this.sns.destroy();
    this.kubemq.close();
    await Promise.all([this.gcp.close(), ...[...this.#connections].map((one) => one.close())]);
    await this.running.stop();
  }
}

export function useRig(): () => Rig {
  let rig: Rig;
  beforeAll(async () => {
    const config = { testApi: { enable: true }, store: { engine: 'memory' } } as const;
    rig = new Rig(await startServer({ alone: true, config }));
  });
  afterEach(async () => {
    await rig.clear();
    rig.events.length = 0;
  });
  afterAll(() => rig.stop());
  return () => rig;
}

/** Receives and acknowledges until nothing is left. */
export async function drain(line: Line): Promise<Received[]> {
  const all: Received[] = [];
  for (let some = await line.receive(); some.length > 0; some = await line.receive()) {
    for (const one of some) await one.ack?.();
    all.push(...some);
  }
  return all;
}

export async function bodies(line: Line): Promise<string[]> {
  return (await drain(line)).map(({ body }) => body);
}

export async function sqsLine(
  rig: Rig,
  Attributes: Record<string, string> = {},
): Promise<Line & { url: string }> {
  const isFifo = Attributes['FifoQueue'] === 'true';
  const name = rig.name() + (isFifo ? '.fifo' : '');
  const create = new CreateQueueCommand({
    QueueName: name,
    Attributes: { VisibilityTimeout: '600', ...Attributes },
  });
  const { QueueUrl = '' } = await rig.sqs.send(create);
  return {
    url: QueueUrl,
    entry: `sqs.${name}`,
    queue: `sqs.${name}`,
    send: (MessageBody, MessageGroupId = 'group') =>
      rig.sqs.send(
        new SendMessageCommand({
          QueueUrl,
          MessageBody,
          ...(isFifo && { MessageGroupId, MessageDeduplicationId: MessageBody }),
        }),
      ),
    receive: async () => {
      const { Messages = [] } = await rig.sqs.send(
        new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10 }),
      );
      return Messages.map(({ MessageId = '', Body = '', ReceiptHandle }) => ({
        id: MessageId,
        body: Body,
        ack: () => rig.sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle })),
      }));
    },
  };
}

export function fifoLine(rig: Rig): Promise<Line> {
  return sqsLine(rig, { FifoQueue: 'true' });
}

export async function snsLine(rig: Rig, topic = rig.name()): Promise<Line> {
  const line = await sqsLine(rig);
  const { TopicArn } = await rig.sns.send(new CreateTopicCommand({ Name: topic }));
  const Endpoint = `arn:aws:sqs:us-east-1:000000000000:${line.queue.slice('sqs.'.length)}`;
  const Attributes = { RawMessageDelivery: 'true' };
  await rig.sns.send(new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint, Attributes }));
  return {
    ...line,
    entry: `sns.${topic}`,
    send: (Message) => rig.sns.send(new PublishCommand({ TopicArn, Message })),
  };
}

export async function pubSubLine(
  rig: Rig,
  options: protos.google.pubsub.v1.ISubscription = {},
): Promise<Line & { id: string }> {
  const { publisher, subscriber } = rig.gcp;
  const id = rig.name();
  const [topic, subscription] = [topicName(id), subscriptionName(id)];
  await publisher.createTopic({ name: topic });
  await subscriber.createSubscription({ name: subscription, topic, ackDeadlineSeconds: 600, ...options });
  return {
    id,
    entry: `gcp.${id}`,
    queue: `gcp.sub.${id}`,
    send: (body, orderingKey = '') =>
      publisher.publish({ topic, messages: [{ data: Buffer.from(body), orderingKey }] }, NO_RETRY),
    receive: async () => {
      const [answer] = await subscriber.pull(
        { subscription, maxMessages: 10, returnImmediately: true },
        NO_RETRY,
      );
      return (answer.receivedMessages ?? []).map(({ ackId, message }) => ({
        id: message?.messageId ?? '',
        body: Buffer.from(message?.data ?? '').toString(),
        ack: () => subscriber.acknowledge({ subscription, ackIds: [ackId ?? ''] }, NO_RETRY),
      }));
    },
  };
}

export async function orderingKeyLine(rig: Rig): Promise<Line> {
  const line = await pubSubLine(rig, { enableMessageOrdering: true });
  return { ...line, send: (body, key = 'key') => line.send(body, key) };
}

export async function pubSubRestLine(rig: Rig): Promise<Line> {
  const line = await pubSubLine(rig);
  const subscription = `/v1/${subscriptionName(line.id)}`;
  return {
    ...line,
    send: (body) =>
      rig.post('gcp', `/v1/${topicName(line.id)}:publish`, { messages: [{ data: btoa(body) }] }),
    receive: async () => {
      const { receivedMessages = [] } = await rig.post<{
        receivedMessages?: { ackId: string; message: { messageId: string; data: string } }[];
      }>('gcp', `${subscription}:pull`, { maxMessages: 10, returnImmediately: true });
      return receivedMessages.map(({ ackId, message }) => ({
        id: message.messageId,
        body: atob(message.data),
        ack: () => rig.post('gcp', `${subscription}:acknowledge`, { ackIds: [ackId] }),
      }));
    },
  };
}

/** Connects again after the broker has closed its connection. */
export async function amqpLine(rig: Rig, exchange = ''): Promise<Line> {
  const name = rig.name();
  let open = await rig.amqp();
  const use = async <T>(work: (channel: ConfirmChannel) => Promise<T>): Promise<T> => {
    const { channel, closed } = open;
    try {
      return await work(channel);
    } catch (error) {
      if (String(error).includes('nacked')) throw error;
      const reason = await closed;
      if (open.channel === channel) open = await rig.amqp();
      throw reason;
    }
  };
  await open.channel.assertQueue(name);
  if (exchange !== '') {
    await open.channel.assertExchange(exchange, 'fanout');
    await open.channel.bindQueue(name, exchange, '');
  }
  return {
    entry: `amqp.default.${exchange || name}`,
    queue: `amqp.default.${name}`,
    send: (body) =>
      use(async (channel) => {
        channel.publish(exchange, name, Buffer.from(body), { messageId: `${name}-${body}` });
        await channel.waitForConfirms();
      }),
    receive: () =>
      use(async (channel) => {
        const message = await channel.get(name);
        if (message === false) return [];
        // An acknowledgement has no answer. The first round trip may overtake its effect.
        const ack = (): Promise<unknown> =>
          use(async () => {
            channel.ack(message);
            await channel.checkQueue(name);
            await channel.checkQueue(name);
          });
        return [{ id: message.properties.messageId as string, body: message.content.toString(), ack }];
      }),
  };
}

export function exchangeLine(rig: Rig): Promise<Line> {
  return amqpLine(rig, rig.name());
}

export async function nativeLine(rig: Rig): Promise<Line> {
  const channel = channelName(rig.name());
  await rig.running.broker.change([{ do: 'create-queue', channel }]);
  return {
    entry: channel,
    queue: channel,
    send: (body) => rig.kubemq.send({ channel, body: Buffer.from(body) }),
    receive: async () => {
      // The protocol has no receive that does not wait.
      if (rig.stats(channel).ready === 0) return [];
      const { messages } = await rig.kubemq.pull({ channel, maxNumberOfMessages: 10, waitTimeoutSeconds: 1 });
      return messages.map(({ id = '', body }) => ({ id, body: Buffer.from(body as Uint8Array).toString() }));
    },
  };
}

export async function nativeRestLine(rig: Rig): Promise<Line> {
  const line = await nativeLine(rig);
  const head = { Channel: line.queue, ClientID: 'test' };
  return {
    ...line,
    send: (body) => rig.post('native-rest', '/queue/send', { ...head, Body: btoa(body) }),
    receive: async () => {
      if (rig.stats(line.queue).ready === 0) return [];
      const { data } = await rig.post<{ data: { Messages: { MessageID: string; Body: string }[] } }>(
        'native-rest',
        '/queue/receive',
        { ...head, MaxNumberOfMessages: 10, WaitTimeSeconds: 1 },
      );
      return data.Messages.map(({ MessageID, Body }) => ({ id: MessageID, body: atob(Body) }));
    },
  };
}

export interface Protocol {
  readonly name: string;
  readonly open: (rig: Rig) => Promise<Line>;
  /** What the client reports for an injected error, and for a lost connection. */
  readonly refused: RegExp;
  readonly cut: RegExp;
  readonly ordered?: true;
  readonly exactlyOnce?: true;
  readonly autoAck?: true;
}

const AWS = { refused: /ServiceUnavailable/, cut: /socket hang up|ECONNRESET/ };
const GRPC = { refused: /14 UNAVAILABLE: injected error/, cut: /14 UNAVAILABLE: injected/ };
const REST = { refused: /HTTP 503/, cut: /fetch failed/ };
const AMQP = {
  refused: /nacked|506 \(RESOURCE-ERROR\)/,
  cut: /320 \(CONNECTION-FORCED\)/,
  ordered: true,
} as const;

export const PROTOCOLS: readonly Protocol[] = [
  { name: 'SQS', open: sqsLine, ...AWS },
  { name: 'SQS FIFO', open: fifoLine, ...AWS, ordered: true, exactlyOnce: true },
  { name: 'SNS to SQS', open: snsLine, ...AWS },
  { name: 'Pub/Sub over gRPC', open: pubSubLine, ...GRPC },
  { name: 'Pub/Sub with an ordering key', open: orderingKeyLine, ...GRPC, ordered: true },
  { name: 'Pub/Sub over REST', open: pubSubRestLine, ...REST },
  { name: 'an AMQP queue', open: amqpLine, ...AMQP },
  { name: 'an AMQP exchange', open: exchangeLine, ...AMQP },
  { name: 'the native gRPC API', open: nativeLine, ...GRPC, ordered: true, autoAck: true },
  { name: 'the native REST API', open: nativeRestLine, ...REST, ordered: true, autoAck: true },
];
