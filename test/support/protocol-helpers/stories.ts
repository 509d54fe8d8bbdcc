import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { queueArn } from '../../clients/aws/sns-rig.ts';
import { useServer } from '../broker/server.ts';
import { SdkClients } from './sdk-clients.ts';

interface Stage {
  readonly sdk: SdkClients;
  /** Opens an AMQP connection with this name. */
  readonly amqp: (name: string) => Promise<ConfirmChannel>;
}

/** An ordinary reason why a message did not arrive. */
interface Story {
  readonly name: string;
  /** All that the developer knows of the message. */
  readonly word: string;
  /** Sends `body` so that it does not arrive where it is expected. */
  readonly play: (stage: Stage, body: string) => Promise<void>;
  /** The event or state in the trace that explains it. */
  readonly step: RegExp;
  /** What that step says, on the command line and in the console alike. */
  readonly says: RegExp;
}

async function publish(
  channel: ConfirmChannel,
  ...[exchange, key, body, options]: Parameters<ConfirmChannel['publish']>
): Promise<void> {
  channel.publish(exchange, key, body, options);
  await channel.waitForConfirms();
}

export const STORIES: readonly Story[] = [
  {
    name: 'a filter',
    word: 'Ord-101',
    async play({ sdk }, body) {
      const topic = await sdk.topics.create({}, 'orders');
      await sdk.queues.create({}, 'eu-orders');
      await sdk.topics.subscribe(topic, queueArn('eu-orders'), { FilterPolicy: '{"region":["eu"]}' });
      await sdk.topics.publish(topic, body, {
        MessageAttributes: { region: { DataType: 'String', StringValue: 'us' } },
      });
    },
    step: /filtered/,
    says: /for sqs\.eu-orders.+filter attributes\.region = "eu" did not match: the message has region = "us"/,
  },
  {
    name: 'deduplication',
    word: 'Ord-102',
    async play({ sdk }, body) {
      const url = await sdk.queues.create({ FifoQueue: 'true' }, 'payments');
      for (const text of ['an earlier payment', body])
        await sdk.queues.send(url, text, { MessageGroupId: 'g', MessageDeduplicationId: 'customer-7' });
    },
    step: /dropped/,
    says: /duplicate of message [\da-f-]{36}, which had the same deduplication id "customer-7"/,
  },
  {
    name: 'expiry',
    word: 'Ord-103',
    async play({ amqp }, body) {
      const channel = await amqp('quotes');
      await channel.assertQueue('quotes', { messageTtl: 1 });
      await publish(channel, '', 'quotes', Buffer.from(body));
      await vi.waitUntil(async () => (await channel.checkQueue('quotes')).messageCount === 0, {
        timeout: 60_000,
      });
    },
    step: /expired/,
    says: /its TTL ended \d+ ms after it was enqueued/,
  },
  {
    name: 'a wrong region',
    word: 'Ord-104',
    async play({ sdk }, body) {
      await sdk.topics.create({}, 'signups');
      const elsewhere = 'arn:aws:sns:eu-west-1:000000000000:signups';
      await expect(sdk.topics.publish(elsewhere, body)).rejects.toThrow();
    },
    step: /refused/,
    says: /the topic's ARN has the region 'eu-west-1', but the client signed its request for 'us-east-1'/,
  },
  {
    name: 'a wrong queue name',
    word: 'Ord-105',
    async play({ sdk }, body) {
      const url = await sdk.queues.create({}, 'shipments');
      await expect(sdk.queues.send(url.replace('shipments', 'shipmnets'), body)).rejects.toThrow();
    },
    step: /refused/,
    says: /The specified queue does not exist.+did you mean sqs\.shipments\?/,
  },
  {
    name: 'a wrong routing key, beside an audit queue that takes everything',
    word: 'Ord-106',
    async play({ amqp }, body) {
      const channel = await amqp('shop');
      await channel.assertExchange('events', 'topic');
      for (const [queue, key] of Object.entries({ audit: '#', billing: 'order.*' })) {
        await channel.assertQueue(queue);
        await channel.bindQueue(queue, 'events', key);
      }
      await publish(channel, 'events', 'order.eu.created', Buffer.from(body));
    },
    step: /filtered/,
    says: /for amqp\.default\.billing.+the binding 'order\.\*' did not match the key 'order\.eu\.created': '\*' matches exactly one word/,
  },
  {
    name: 'a blocked group',
    word: 'Ord-107',
    async play({ sdk }, body) {
      const url = await sdk.queues.create({ FifoQueue: 'true', ContentBasedDeduplication: 'true' }, 'steps');
      await sdk.queues.send(url, 'an earlier step', { MessageGroupId: 'g' });
      await sdk.queues.receive(url, { VisibilityTimeout: 3600 });
      await sdk.queues.send(url, body, { MessageGroupId: 'g' });
    },
    step: /waiting|stuck/,
    says: /its message group is blocked by message [\da-f-]{36}, which test \(at 127\.0\.0\.1:\d+\) has held for \d+ (second|minute)/,
  },
  {
    name: 'a competing consumer',
    word: 'Ord-108',
    async play({ amqp }, body) {
      const [forgotten, mine] = [await amqp('forgotten-worker'), await amqp('my-worker')];
      await mine.assertQueue('jobs');
      const taken = new Promise(
        (resolve) => void forgotten.consume('jobs', resolve, { noAck: true, priority: 1 }),
      );
      await forgotten.checkQueue('jobs');
      await mine.consume('jobs', () => undefined);
      await publish(mine, '', 'jobs', Buffer.from(body));
      await taken;
    },
    step: /delivered/,
    says: /forgotten-worker\W+127\.0\.0\.1:\d+\W+amqplib/,
  },
];

/** The dev profile with namespaces, in which every story has happened before the tests begin. */
export function useStories(): () => RunningBroker {
  const server = useServer({
    config: {
      profile: 'dev',
      namespaces: { enable: true },
      connectors: { amqp: { managementPort: 0 } },
    },
    alone: true,
  });
  const connections: ChannelModel[] = [];
  beforeAll(async () => {
    const sdk = new SdkClients(server());
    const amqp: Stage['amqp'] = async (name) => {
      const url = `amqp://127.0.0.1:${server().address('amqp').port}`;
      const connection = await connect(url, { clientProperties: { connection_name: name } });
      connections.push(connection);
      return connection.createConfirmChannel();
    };
    try {
      for (const { word, play } of STORIES)
        await play({ sdk, amqp }, JSON.stringify({ order: word, total: 12 }));
    } finally {
      await sdk.close();
    }
  });
  afterAll(() => Promise.all(connections.map((connection) => connection.close())));
  return server;
}
