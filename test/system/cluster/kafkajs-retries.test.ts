// kafkajs leaves out of a retry every broker that has answered, so it drops the records of a partition that has moved to such a broker.
// These tests hold the warning in docs/reference/kafka.md, and its work-around, against the installed kafkajs.
import { connect, type Socket } from 'node:net';
import { Kafka, logLevel, Partitioners, type Message, type Transaction } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import { wireOf } from '../../clients/kafka/kafka-server.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const PATIENTLY = { timeout: 60_000 };
const PARTITIONS = [0, 1, 2, 3, 4, 5];
const topic = 'orders';

type Send = (transaction: Transaction, messages: Message[]) => Promise<unknown>;

describe.skipIf(natsMissing !== undefined)('a transaction of kafkajs while a node stops', PATIENTLY, () => {
  let nats: NatsServers;
  let clusters = 0;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  /** Commits a record for each partition. One node stops while the requests to it are in transit, after the other has answered. */
  async function commitDuringStop(send: Send) {
    const cluster = { url: nats.url, name: `retries${clusters++}` };
    const [staying, leaving] = [await startKafkaNode(cluster), await startKafkaNode(cluster)];
    await balanced([staying, leaving]);
    const wire = await wireOf(staying);
    await wire.call('CreateTopics', 7, {
      topics: [{ name: topic, numPartitions: PARTITIONS.length, replicationFactor: -1 }],
    });
    const unmoved = PARTITIONS.filter((index) => staying.placement!.owns({ log: channelOf(topic, index) }));
    const leaderCount = async (): Promise<number> => {
      const { topics } = await wire.call('Metadata', 12, { topics: null });
      return new Set(topics[0]?.partitions.map(({ leaderId }) => leaderId)).size;
    };
    await expect.poll(leaderCount, PATIENTLY).toBe(2);

    const toLeaving: Socket[] = [];
    const leavingPort = leaving.address('kafka').port;
    const producer = new Kafka({
      brokers: [`127.0.0.1:${staying.address('kafka').port}`],
      logLevel: logLevel.NOTHING,
      socketFactory: ({ host, port, onConnect }) => {
        const socket = connect({ host, port }, onConnect);
        if (port === leavingPort) toLeaving.push(socket);
        return socket;
      },
    }).producer({
      transactionalId: Array.from('abcdefghijklmnop').find((key) => staying.placement!.owns({ key }))!,
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    onTestFinished(() => producer.disconnect());
    await producer.connect();
    const transaction = await producer.transaction();
    const records = (): Message[] => PARTITIONS.map((partition) => ({ partition, value: 'x' }));
    await transaction.send({ topic, messages: records() });

    for (const socket of toLeaving) socket.cork();
    const answered = Promise.withResolvers<undefined>();
    producer.on(producer.events.REQUEST, ({ payload }) => {
      if (payload.apiName === 'Produce') answered.resolve(undefined);
    });
    const sent = send(transaction, records());
    await answered.promise;
    await Promise.all([leaving.stop(5_000), sent]);
    await transaction.commit();

    const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, timestamp: -1 }));
    const { topics } = await wire.call('ListOffsets', 7, {
      replicaId: -1,
      topics: [{ name: topic, partitions }],
    });
    // Each partition also has the first record and the marker of the commit.
    return { unmoved, stored: topics[0]!.partitions.map(({ offset }) => offset - 2) };
  }

  it('lacks the records of the moved partitions if one send has several partitions', async () => {
    const { unmoved, stored } = await commitDuringStop((transaction, messages) =>
      transaction.send({ topic, messages }),
    );
    expect(stored).toEqual(PARTITIONS.map((index) => (unmoved.includes(index) ? 1 : 0)));
    expect(stored).toContain(0);
  });

  it('has every record once if each send has one partition', async () => {
    const { stored } = await commitDuringStop((transaction, messages) =>
      Promise.all(messages.map((message) => transaction.send({ topic, messages: [message] }))),
    );
    expect(stored).toEqual(PARTITIONS.map(() => 1));
  });
});
