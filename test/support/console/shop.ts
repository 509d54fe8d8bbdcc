/** A small online shop in all four protocols, for the console's tests and screenshots. */
import { randomInt } from 'node:crypto';
import { connect, type ChannelModel } from 'amqplib';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { urlOf } from '../broker/server.ts';

/** The dev profile on free loopback ports. */
export const SHOP_CONFIG: ConfigOverrides = {
  profile: 'dev',
  host: '127.0.0.1',
  api: { port: 0 },
  grpc: { port: 0 },
  rest: { port: 0 },
  connectors: {
    aws: { port: 0 },
    pubSub: { port: 0 },
    amqp: { port: 0, managementPort: 0 },
    stomp: { port: 0, webSocketPort: 0 },
    kafka: { port: 0 },
    mqtt: { port: 0, wsPort: 0 },
  },
};

const raw = { RawMessageDelivery: true };
const RESOURCES: readonly (readonly [kind: string, definition: object])[] = [
  ['sqs-queue', { name: 'payments-dlq' }],
  [
    'sqs-queue',
    {
      name: 'payments',
      deadLetter: { queue: 'payments-dlq', maxReceiveCount: 3 },
      tags: { team: 'checkout' },
    },
  ],
  ['sqs-queue', { name: 'fulfilment', attributes: { VisibilityTimeout: 120 } }],
  ['sqs-queue', { name: 'fraud-review' }],
  ['sns-topic', { name: 'orders' }],
  ['sns-subscription', { topic: 'orders', queue: 'payments', attributes: raw }],
  ['sns-subscription', { topic: 'orders', queue: 'fulfilment', attributes: raw }],
  [
    'sns-subscription',
    { topic: 'orders', queue: 'fraud-review', attributes: { ...raw, FilterPolicy: { risk: ['high'] } } },
  ],
  ['sqs-queue', { name: 'old-crm' }],
  ['sns-subscription', { topic: 'orders', queue: 'old-crm' }],
  ['pubsub-topic', { name: 'page-views' }],
  ['pubsub-subscription', { name: 'analytics', topic: 'page-views' }],
  ['pubsub-subscription', { name: 'recommendations', topic: 'page-views', filter: 'attributes:sku' }],
  ['amqp-exchange', { name: 'warehouse', type: 'topic' }],
  ['amqp-queue', { name: 'shipping-labels' }],
  ['amqp-queue', { name: 'stock-updates', arguments: { 'x-max-length': 100_000 } }],
  ['amqp-binding', { source: 'warehouse', destination: 'shipping-labels', routingKey: 'parcel.*' }],
  ['amqp-binding', { source: 'warehouse', destination: 'stock-updates', routingKey: 'stock.#' }],
  ['native-queue', { name: 'thumbnails' }],
  ['native-log', { name: 'audit' }],
  ['alias', { alias: 'amqp.default.picking', channel: 'sqs.fulfilment' }],
  ['amqp-queue', { name: 'picking' }],
];

const PRODUCTS = ['espresso-beans', 'milk-frother', 'pour-over-kit', 'travel-mug'];
const CUSTOMERS = ['ada', 'grace', 'linus', 'margaret', 'tim'];
const pick = (names: readonly string[]): string => names[randomInt(names.length)]!;

export class Shop {
  readonly #running: RunningBroker;
  #orders = 10_400;

  constructor(running: RunningBroker) {
    this.#running = running;
  }

  /** Creates the resources, and leaves messages, dead letters and captured messages. Returns the id of a failed order. */
  async open(): Promise<string> {
    for (const [kind, definition] of RESOURCES) await this.admin(`resources/${kind}`, definition);
    // Its subscription stays, which the console reports.
    await this.#sqs('DeleteQueue', { QueueUrl: 'old-crm' });
    for (const [PhoneNumber, Message] of [
      ['+15555550123', 'Your order 10398 is on its way.'],
      ['+15555550188', 'Your sign-in code is 481 516.'],
    ] as const) {
      const query = new URLSearchParams({ Action: 'Publish', PhoneNumber, Message });
      await this.#call(urlOf(this.#running, 'aws'), { body: query });
    }
    await this.publish('native-log/audit', '{"user":"ada","action":"refund","order":10377}');
    await this.publish('native-queue/thumbnails', '{"image":"travel-mug.jpg"}', { delayMs: 3_600_000 });
    return this.failPayments(4);
  }

  /** A POST to the admin API. */
  admin<T>(path: string, body: object): Promise<T> {
    return this.#json(`${urlOf(this.#running, 'api')}/api/v1/${path}`, body);
  }

  async publish(resource: string, body: string, options: object = {}): Promise<string> {
    return (await this.admin<{ messageId: string }>(`resources/${resource}/publish`, { body, ...options }))
      .messageId;
  }

  order(risk = randomInt(12) === 0 ? 'high' : 'low'): Promise<string> {
    const items = [{ sku: pick(PRODUCTS), quantity: randomInt(1, 4) }];
    const order = {
      order: ++this.#orders,
      customer: pick(CUSTOMERS),
      total: randomInt(900, 24_000) / 100,
      items,
    };
    return this.publish('sns-topic/orders', JSON.stringify(order), { attributes: { risk } });
  }

  pageView(): Promise<string> {
    const sku = pick(PRODUCTS);
    return this.publish('pubsub-topic/page-views', JSON.stringify({ path: `/products/${sku}` }), {
      attributes: randomInt(2) === 0 ? { sku } : {},
    });
  }

  warehouseEvent(): Promise<string> {
    const routingKey = pick(['parcel.packed', 'stock.low', 'stock.counted']);
    return this.publish(
      `amqp-exchange/${encodeURIComponent('%2F/warehouse')}`,
      JSON.stringify({ sku: pick(PRODUCTS) }),
      { routingKey },
    );
  }

  /** Places orders, and receives all payments until they are dead-lettered. */
  async failPayments(count: number): Promise<string> {
    let id = '';
    for (let i = 0; i < count; i++) id = await this.order(i === 0 ? 'high' : 'low');
    await this.exhaust('payments');
    return id;
  }

  /** Receives from an SQS queue without deleting, until its redrive policy has emptied it. */
  async exhaust(queue: string): Promise<void> {
    const request = { QueueUrl: queue, MaxNumberOfMessages: 10, VisibilityTimeout: 0 };
    const isEmpty = (): boolean => {
      const { ready, inFlight } = this.#running.broker.queueStats(channelName(`sqs.${queue}`))!;
      return ready + inFlight === 0;
    };
    while (!isEmpty()) await this.#receive(request);
  }

  async consumeSqs(queue: string, max: number): Promise<void> {
    for (const { ReceiptHandle } of await this.#receive({ QueueUrl: queue, MaxNumberOfMessages: max }))
      await this.#sqs('DeleteMessage', { QueueUrl: queue, ReceiptHandle });
  }

  async consumePubSub(subscription: string, maxMessages: number): Promise<void> {
    const url = `${urlOf(this.#running, 'gcp')}/v1/projects/shop/subscriptions/${subscription}`;
    const { receivedMessages = [] } = await this.#json<{ receivedMessages?: { ackId: string }[] }>(
      `${url}:pull`,
      { maxMessages, returnImmediately: true },
    );
    if (receivedMessages.length > 0)
      await this.#json(`${url}:acknowledge`, { ackIds: receivedMessages.map(({ ackId }) => ackId) });
  }

  /** Connects an AMQP client under a name. It consumes a queue until its connection closes. */
  async consumeAmqp(name: string, queue: string): Promise<ChannelModel> {
    const url = urlOf(this.#running, 'amqp').replace('http', 'amqp');
    const connection = await connect(url, { clientProperties: { connection_name: name } });
    connection.on('error', () => undefined);
    const channel = await connection.createChannel();
    await channel.consume(queue, (message) => message && channel.ack(message), { consumerTag: name });
    return connection;
  }

  async #receive(request: object): Promise<readonly { ReceiptHandle: string }[]> {
    return (
      (await this.#sqs<{ Messages?: { ReceiptHandle: string }[] }>('ReceiveMessage', request)).Messages ?? []
    );
  }

  #sqs<T>(action: string, body: object): Promise<T> {
    return this.#json(urlOf(this.#running, 'aws'), body, {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `AmazonSQS.${action}`,
    });
  }

  async #json<T>(
    url: string,
    body: object,
    headers: Record<string, string> = { 'content-type': 'application/json' },
  ): Promise<T> {
    return JSON.parse((await this.#call(url, { headers, body: JSON.stringify(body) })) || '{}');
  }

  async #call(url: string, request: RequestInit): Promise<string> {
    const response = await fetch(url, { method: 'POST', ...request });
    const text = await response.text();
    if (!response.ok) throw new Error(`${url} returned ${response.status}: ${text}`);
    return text;
  }
}
