import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { subscriptionChannel, topicChannel } from '../../../src/connectors/gcp/names/resource-names.ts';
import {
  connectClients,
  eventually,
  PROJECT,
  subscriptionName,
  topicName,
  type Clients,
} from '../../clients/gcp/clients.ts';
import { PushEndpoint } from '../../clients/gcp/push-endpoint.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

interface Received {
  readonly ackId?: string | null;
  readonly message?: { readonly data?: unknown; readonly attributes?: unknown } | null;
}

const textsOf = (messages: readonly Received[]): string[] =>
  messages.map(({ message }) => String(message?.data));
const ackIdsOf = (messages: readonly Received[]): string[] => messages.map(({ ackId }) => ackId ?? '');
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`);

/** A raw StreamingPull call that records everything that it receives. */
class Stream {
  readonly messages: Received[] = [];
  readonly failed: Promise<{ readonly code: number }>;
  readonly #call: ReturnType<Clients['subscriber']['streamingPull']>;
  #responses = 0;

  constructor({ subscriber }: Clients, id: string, more: object = {}) {
    this.#call = subscriber.streamingPull();
    this.#call.on('data', ({ receivedMessages }: { receivedMessages: Received[] }) => {
      this.#responses++;
      this.messages.push(...receivedMessages);
    });
    this.failed = new Promise((resolve) => this.#call.on('error', resolve));
    this.#call.write({ subscription: subscriptionName(id), streamAckDeadlineSeconds: 60, ...more });
  }

  /**
   * Returns the bodies once exactly `count` have arrived. A keep-alive is answered after all pending messages, which
   * proves that no more follow.
   */
  async texts(count: number): Promise<string[]> {
    await eventually(() => this.messages.length >= count && this.#responses > 0);
    const before = this.#responses;
    this.#call.write({});
    await eventually(() => this.#responses > before);
    return textsOf(this.messages);
  }

  acknowledge(messages: readonly Received[]): void {
    if (messages.length > 0) this.#call.write({ ackIds: ackIdsOf(messages) });
  }

  end(): void {
    this.#call.end();
  }
}

async function publish({ publisher }: Clients, id: string, texts: readonly string[], orderingKey = '') {
  const messages = texts.map((text) => ({ data: Buffer.from(text), orderingKey }));
  const [{ messageIds }] = await publisher.publish({ topic: topicName(id), messages });
  return messageIds ?? [];
}

async function pull({ subscriber }: Clients, id: string, returnImmediately = true): Promise<Received[]> {
  const request = { subscription: subscriptionName(id), maxMessages: 100, returnImmediately };
  const [{ receivedMessages }] = await subscriber.pull(request);
  return receivedMessages ?? [];
}

async function acknowledge(
  { subscriber }: Clients,
  id: string,
  messages: readonly Received[],
): Promise<void> {
  await subscriber.acknowledge({ subscription: subscriptionName(id), ackIds: ackIdsOf(messages) });
}

describe.skipIf(natsMissing !== undefined)(
  'Pub/Sub clients at different nodes of a cluster with partitions',
  () => {
    const folder = temporaryFolder();
    const endpoint = new PushEndpoint();
    let pushEndpoint: string;
    let nats: NatsServers;
    let cluster: ForwardedBroker;
    /** Clients of the gateway, of the controller's leader, and of the node that leads the other partitions. */
    let gateway: Clients;
    let atController: Clients;
    let third: Clients;
    let topics = 0;

    beforeAll(async () => {
      nats = await startNats();
      pushEndpoint = await endpoint.start();
      const pubSub = { port: 0, topics: [{ name: 'declared' }] };
      const connectors = { gcp: { enable: true }, pubSub };
      const config = { host: '127.0.0.1', api: { port: 0 }, connectors, nats: { replicas: 1 as const } };
      cluster = await startForwarded({ config }, folder.path, nats.url);
      [gateway, atController, third] = cluster.nodes.map((node) =>
        connectClients(node.address('gcp').port),
      ) as [Clients, Clients, Clients];
    });
    afterAll(async () => {
      await Promise.all([gateway, atController, third].map((clients) => clients.close()));
      await cluster.stop(0);
      await Promise.all([nats.stop(), endpoint.stop()]);
      folder.remove();
    });

    const thirdNode = (): RunningBroker => cluster.third.running as RunningBroker;

    /** Creates a topic in a partition that this node leads, and returns its id. */
    async function topicAt(node: RunningBroker): Promise<string> {
      for (;;) {
        const id = `topic-${topics++}`;
        await gateway.publisher.createTopic({ name: topicName(id) });
        if (node.placement?.owns({ log: topicChannel(id) }) === true) return id;
      }
    }

    /** Creates a topic on the third node and a subscription to it, and returns the id that both have. */
    async function subscribed(more: object = {}): Promise<string> {
      const id = await topicAt(thirdNode());
      await gateway.subscriber.createSubscription({
        name: subscriptionName(id),
        topic: topicName(id),
        ...more,
      });
      expect(thirdNode().placement?.owns({ queue: subscriptionChannel(id) })).toBe(true);
      return id;
    }

    const pushed = (id: string): string[] =>
      endpoint.requests
        .filter(({ json }) => json.subscription === subscriptionName(id))
        .map(({ text }) => text);

    it('have one winner when they create a topic simultaneously, and all see it and the declared resources', async () => {
      const all = [gateway, atController, third];
      for (const id of numbers(5)) {
        const name = topicName(`raced-${id}`);
        const codes = await Promise.all(
          all.map(({ publisher }) =>
            publisher.createTopic({ name }).then(
              () => status.OK,
              (error: unknown) => (error as { code: number }).code,
            ),
          ),
        );
        expect(codes.sort()).toEqual([status.OK, status.ALREADY_EXISTS, status.ALREADY_EXISTS]);
      }
      for (const { publisher } of all)
        for (const id of ['raced-4', 'declared']) await publisher.getTopic({ topic: topicName(id) });
    });

    it("free a stream's flow-control credit with an Acknowledge through another node", async () => {
      const id = await subscribed();
      const stream = new Stream(gateway, id, { maxOutstandingMessages: 2 });
      await publish(atController, id, numbers(5));
      expect(await stream.texts(2)).toEqual(numbers(2));
      await acknowledge(atController, id, stream.messages);
      expect(await stream.texts(4)).toEqual(numbers(4));
      await third.subscriber.deleteSubscription({ subscription: subscriptionName(id) });
      expect(await stream.failed).toMatchObject({ code: status.NOT_FOUND });
    });

    it('may repeat an exactly-once acknowledgement on any node, and get error details for a late one', async () => {
      const id = await subscribed({ enableExactlyOnceDelivery: true });
      await publish(gateway, id, ['a']);
      const first = await pull(atController, id);
      const subscription = subscriptionName(id);
      await gateway.subscriber.modifyAckDeadline({
        subscription,
        ackIds: ackIdsOf(first),
        ackDeadlineSeconds: 0,
      });
      const second = await pull(gateway, id, false);
      await expect(acknowledge(atController, id, first)).rejects.toMatchObject({
        code: status.FAILED_PRECONDITION,
        errorInfoMetadata: { [ackIdsOf(first).join()]: 'PERMANENT_FAILURE_INVALID_ACK_ID' },
      });
      for (const clients of [atController, gateway, third]) await acknowledge(clients, id, second);
      expect(await pull(third, id)).toEqual([]);
    });

    it('get the messages of a key in order, one batch at a time, wherever they were published', async () => {
      const id = await subscribed({ enableMessageOrdering: true });
      const all = [gateway, atController, third, gateway];
      for (const [i, clients] of all.entries()) await publish(clients, id, [`${i}`], 'key');
      const batch = await pull(third, id, false);
      await publish(atController, id, ['4'], 'key');
      expect([textsOf(batch), await pull(atController, id)]).toEqual([numbers(4).map(String), []]);
      await acknowledge(gateway, id, batch.slice(0, 2));
      const nack = {
        subscription: subscriptionName(id),
        ackIds: ackIdsOf(batch.slice(2, 3)),
        ackDeadlineSeconds: 0,
      };
      await gateway.subscriber.modifyAckDeadline(nack);
      expect(textsOf(await pull(atController, id, false))).toEqual(['2', '3', '4']);
    });

    it('get message ids that are unique across nodes, and each message is pushed once', async () => {
      const id = await subscribed({ pushConfig: { pushEndpoint } });
      const batches = [gateway, atController, third].map((clients, node) => ({
        clients,
        texts: numbers(20).map((i) => `${node}-${i}`),
      }));
      const ids = await Promise.all(batches.map(({ clients, texts }) => publish(clients, id, texts)));
      expect(new Set(ids.flat()).size).toBe(60);
      await eventually(() => {
        const stats = cluster.broker.queueStats(subscriptionChannel(id));
        return pushed(id).length >= 60 && stats?.inFlight === 0;
      });
      expect(pushed(id).sort()).toEqual(batches.flatMap(({ texts }) => texts).sort());
      expect(cluster.broker.queueStats(subscriptionChannel(id))?.consumers).toBe(1);
    });

    it('find a dead letter in a topic of another node', async () => {
      const deadLetters = await topicAt(cluster.leader);
      await third.subscriber.createSubscription({
        name: subscriptionName(deadLetters),
        topic: topicName(deadLetters),
      });
      const id = await subscribed({
        deadLetterPolicy: { deadLetterTopic: topicName(deadLetters), maxDeliveryAttempts: 5 },
      });
      await publish(gateway, id, ['poison']);
      for (let attempt = 0; attempt < 5; attempt++) {
        const ackIds = ackIdsOf(await pull(gateway, id, false));
        await atController.subscriber.modifyAckDeadline({
          subscription: subscriptionName(id),
          ackIds,
          ackDeadlineSeconds: 0,
        });
      }
      const found = await pull(gateway, deadLetters, false);
      expect([textsOf(found), await pull(gateway, id)]).toEqual([['poison'], []]);
      expect(found[0]?.message?.attributes).toMatchObject({ CloudPubSubDeadLetterSourceSubscription: id });
    });

    it('seek to a snapshot that was created through another node', async () => {
      const id = await subscribed();
      const [subscription, snapshot] = [subscriptionName(id), `projects/${PROJECT}/snapshots/${id}`];
      await publish(atController, id, ['a', 'b']);
      const [a, b] = (await pull(gateway, id)) as [Received, Received];
      await acknowledge(third, id, [a]);
      await atController.subscriber.createSnapshot({ name: snapshot, subscription });
      await acknowledge(gateway, id, [b]);
      await publish(gateway, id, ['c']);
      await gateway.subscriber.seek({ subscription, snapshot });
      expect(textsOf(await pull(atController, id))).toEqual(['b', 'c']);
    });

    it("still get what is unacknowledged when the topic's leader has trimmed its log", async () => {
      const id = await subscribed();
      const channel = topicChannel(id);
      const logged = () => cluster.broker.readLog({ channel, fromSequence: 1, max: 10 });
      await publish(atController, id, ['a']);
      cluster.broker.trimConsumed(channel, Infinity);
      expect(await logged()).toHaveLength(1);
      await acknowledge(gateway, id, await pull(gateway, id));
      cluster.broker.trimConsumed(channel, Infinity);
      expect(await logged()).toEqual([]);
    });

    it('receive from a subscription whose queue is in another partition than its topic, but cannot seek it', async () => {
      const [id, other] = [await topicAt(thirdNode()), await topicAt(cluster.leader)];
      const subscription = subscriptionName(id);
      await cluster.broker.change([
        { do: 'create-queue', channel: subscriptionChannel(id), at: { log: topicChannel(other) } },
      ]);
      await gateway.subscriber.createSubscription({ name: subscription, topic: topicName(id) });
      await publish(gateway, id, numbers(3));
      expect(textsOf(await pull(gateway, id, false))).toEqual(numbers(3));
      const refused = { code: status.FAILED_PRECONDITION };
      await expect(gateway.subscriber.seek({ subscription, time: { seconds: 1 } })).rejects.toMatchObject(
        refused,
      );
      const name = `projects/${PROJECT}/snapshots/${id}`;
      await expect(gateway.subscriber.createSnapshot({ name, subscription })).rejects.toMatchObject(refused);
    });

    it('keep pulling and receiving pushes after the partition has moved', async () => {
      const [pulledId, pushedId] = [await subscribed(), await subscribed({ pushConfig: { pushEndpoint } })];
      const stream = new Stream(gateway, pulledId);
      await publish(gateway, pulledId, numbers(500));
      await publish(gateway, pushedId, ['before']);
      await stream.texts(500);
      await eventually(() => pushed(pushedId).length === 1);
      // The stream stays open, and its acknowledgements count wherever the move finds them.
      const held = [...stream.messages];
      const acknowledging = setInterval(() => stream.acknowledge(held.splice(0, 1)), 2);
      await thirdNode().stop(1000);
      clearInterval(acknowledging);
      for (const id of [pulledId, pushedId]) await publish(gateway, id, ['after']);
      expect(await stream.texts(501)).toEqual([...numbers(500), 'after']);
      stream.acknowledge([...held, ...stream.messages.slice(500)]);
      await stream.texts(501);
      expect(cluster.broker.queueStats(subscriptionChannel(pulledId))?.inFlight).toBe(0);
      await eventually(() => pushed(pushedId).length >= 2);
      expect(pushed(pushedId)).toEqual(['before', 'after']);
      stream.end();
    });
  },
);
