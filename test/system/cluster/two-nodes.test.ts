import {
  ChangeMessageVisibilityCommand,
  CreateQueueCommand,
  DeleteMessageCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import { connect, type Channel, type ChannelModel } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectClients, subscriptionName, topicName, type Clients } from '../../clients/gcp/clients.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const on = { enable: true, port: 0 };

describe.skipIf(natsMissing !== undefined).each([
  ['leader', 1],
  ['third', 1],
  ['leader', 5],
  ['third', 5],
] as const)('clients of the second node and of the %s, with %i partition(s)', (first, partitions) => {
  let nats: NatsServers;
  let nodes: ForwardedBroker;
  const folder = temporaryFolder();
  beforeAll(async () => {
    nats = await startNats();
    const connectors = { aws: on, gcp: { enable: true }, pubSub: { port: 0 }, amqp: on };
    const replicas = { replicas: 1, partitions } as const;
    const config = { host: '127.0.0.1', api: { port: 0 }, grpc: on, connectors, nats: replicas };
    nodes = await startForwarded({ config }, folder.path, nats.url);
  });
  afterAll(async () => {
    await nodes.stop(0);
    await nats.stop();
    folder.remove();
  });

  /** The listener's port on each of the two nodes. */
  const ports = (listener: string): readonly [number, number] => [
    nodes[first].address(listener).port,
    nodes.address(listener).port,
  ];

  describe('SQS', () => {
    let one: SQSClient;
    let two: SQSClient;
    beforeAll(() => {
      [one, two] = ports('aws').map(
        (port) =>
          new SQSClient({
            endpoint: `http://127.0.0.1:${port}`,
            region: 'us-east-1',
            credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
            useQueueUrlAsEndpoint: false,
          }),
      ) as [SQSClient, SQSClient];
    });

    it('a queue created on one node exists on the other at once, and a receipt handle works on both', async () => {
      const { QueueUrl } = await two.send(new CreateQueueCommand({ QueueName: 'shared' }));
      await one.send(new SendMessageCommand({ QueueUrl, MessageBody: 'x' }));
      const receive = new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 5 });
      const { Messages: [message] = [] } = await two.send(receive);
      const { ReceiptHandle } = message ?? {};
      await one.send(new ChangeMessageVisibilityCommand({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 }));
      const { Messages: [again] = [] } = await one.send(receive);
      expect(again?.Body).toBe('x');
      await two.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle: again?.ReceiptHandle }));
      const empty = new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 0 });
      expect((await one.send(empty)).Messages).toBeUndefined();
    });

    it('when both nodes create a queue with different attributes, one wins and the other gets the reason', async () => {
      for (let i = 0; i < 10; i++) {
        const QueueName = `raced-${i}`;
        const made = await Promise.allSettled(
          [one, two].map((client, place) =>
            client.send(
              new CreateQueueCommand({ QueueName, Attributes: { VisibilityTimeout: `${place + 1}` } }),
            ),
          ),
        );
        const refused = made.filter((each) => each.status === 'rejected');
        expect(refused.map(({ reason }) => (reason as Error).name)).toEqual(['QueueNameExists']);
      }
    });

    it('a FIFO group that is in flight on one node is not dispatched on the other', async () => {
      const QueueName = 'ordered.fifo';
      const Attributes = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
      const { QueueUrl } = await one.send(new CreateQueueCommand({ QueueName, Attributes }));
      for (const [at, client] of [one, two, one, two].entries())
        await client.send(new SendMessageCommand({ QueueUrl, MessageBody: `${at}`, MessageGroupId: 'g' }));
      const seen: (string | undefined)[] = [];
      for (const [taker, other] of [
        [one, two],
        [two, one],
        [one, two],
        [two, one],
      ] as const) {
        const take = new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 5 });
        const { Messages: [message] = [] } = await taker.send(take);
        seen.push(message?.Body);
        const look = new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 0 });
        expect((await other.send(look)).Messages).toBeUndefined();
        await other.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle: message?.ReceiptHandle }));
      }
      expect(seen).toEqual(['0', '1', '2', '3']);
    });
  });

  describe('Pub/Sub', () => {
    let one: Clients;
    let two: Clients;
    beforeAll(() => {
      [one, two] = ports('gcp').map(connectClients) as [Clients, Clients];
    });
    afterAll(() => Promise.all([one.close(), two.close()]));

    it('a message pulled on one node can be acknowledged exactly once on the other, and ordering keys hold', async () => {
      const [topic, subscription] = [topicName('two-nodes'), subscriptionName('two-nodes')];
      await one.publisher.createTopic({ name: topic });
      const ordered = { enableMessageOrdering: true, enableExactlyOnceDelivery: true };
      await two.subscriber.createSubscription({ name: subscription, topic, ...ordered });
      for (const [index, client] of [one, two, one].entries())
        await client.publisher.publish({
          topic,
          messages: [{ data: Buffer.from(`${index}`), orderingKey: 'k' }],
        });
      const seen: string[] = [];
      for (const [taker, other] of [
        [one, two],
        [two, one],
        [one, two],
      ] as const) {
        const [{ receivedMessages }] = await taker.subscriber.pull({ subscription, maxMessages: 1 });
        const ackIds = (receivedMessages ?? []).map(({ ackId }) => ackId ?? '');
        expect(ackIds).toHaveLength(1);
        seen.push(String(receivedMessages?.[0]?.message?.data));
        const [meanwhile] = await other.subscriber.pull({
          subscription,
          maxMessages: 1,
          returnImmediately: true,
        });
        expect(meanwhile.receivedMessages).toEqual([]);
        await other.subscriber.acknowledge({ subscription, ackIds });
      }
      expect(seen).toEqual(['0', '1', '2']);
    });
  });

  describe('AMQP', () => {
    let models: ChannelModel[];
    let one: Channel;
    let two: Channel;
    beforeAll(async () => {
      models = await Promise.all(ports('amqp').map((port) => connect(`amqp://127.0.0.1:${port}`)));
      [one, two] = (await Promise.all(models.map((model) => model.createChannel()))) as [Channel, Channel];
    });
    afterAll(() => Promise.all(models.map((model) => model.close())));

    it('an exclusive queue is locked for clients of the other node, and is deleted with its connection', async () => {
      const own = await connect(`amqp://127.0.0.1:${ports('amqp')[1]}`);
      await (await own.createChannel()).assertQueue('mine', { exclusive: true });
      const other = await (models[0] as ChannelModel).createChannel();
      const locked = new Promise<Error>((resolve) => other.once('error', resolve));
      await expect(other.checkQueue('mine')).rejects.toThrow('RESOURCE_LOCKED');
      expect((await locked).message).toContain('405');
      await own.close();
      await one.assertQueue('mine', { exclusive: false });
    });

    it('consumers on both nodes share a queue, each within its prefetch limit', async () => {
      await one.assertQueue('shared');
      const taken: [string[], string[]] = [[], []];
      for (const [place, channel] of [one, two].entries()) {
        await channel.prefetch(2);
        await channel.consume('shared', (message) => void taken[place]?.push(String(message?.content)));
      }
      for (let i = 0; i < 10; i++) two.sendToQueue('shared', Buffer.from(`${i}`));
      while (taken[0].length + taken[1].length < 4) await new Promise((resolve) => setImmediate(resolve));
      // The reply to this request follows all earlier deliveries, so none is still in transit.
      expect((await two.checkQueue('shared')).messageCount).toBe(6);
      expect(taken.map((texts) => texts.length)).toEqual([2, 2]);
    });
  });

  it('native: a message sent to one node is received on the other, and a request is answered from the other node', async () => {
    const [one, two] = ports('native-grpc').map((port) => new NativeClient(`127.0.0.1:${port}`)) as [
      NativeClient,
      NativeClient,
    ];
    try {
      await one.send({ Channel: 'n', Body: Buffer.from('x') });
      expect((await two.receive('n')).Messages.map(({ Body }) => String(Body))).toEqual(['x']);
      const server = two.serve({ Channel: 'q' });
      const asked = (async () => {
        for (;;) {
          const question = { Channel: 'q', Body: Buffer.from('why'), Timeout: 300 };
          // The first requests may arrive before the responder has subscribed.
          const answer = await one.ask(question).catch(() => undefined);
          if (answer !== undefined) return answer;
        }
      })();
      void (async () => {
        for (let i = 0; ; i++) {
          const request = (await server.has(i + 1))[i];
          if (request !== undefined) await two.respond(request, { Body: Buffer.from('because') });
        }
      })().catch(() => undefined);
      expect(String((await asked).Body)).toBe('because');
      server.cancel();
    } finally {
      one.close();
      two.close();
    }
  });
});
