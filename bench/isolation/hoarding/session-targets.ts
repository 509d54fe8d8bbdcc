// The protocols with sessions of their own.
import { once } from 'node:events';
import rhea, { type Connection, type Delivery, type EventContext } from 'rhea';
import { buildBatch } from '../../../src/connectors/kafka/wire/batch/build.js';
import { KafkaWireClient } from '../../../test/support/clients/kafka-wire.js';
import { manageEntity } from '../../client/service-bus.js';
import type { Scene } from '../case.js';
import {
  callStomp,
  openAmqp,
  openAmqp10,
  openMqtt,
  openStomp,
  requireKafkaSuccess,
  times,
} from '../clients.js';
import { MIB } from '../limits.js';
import { BODY, ignore, TEXT, type Send, type Target } from './target.js';

const PARTITIONS = 50;

async function createQueue(scene: Scene, name: string, durable = true): Promise<void> {
  const connection = await openAmqp(scene);
  const channel = await connection.createChannel();
  await channel.assertQueue(name, { durable });
  scene.defer(() => channel.deleteQueue(name).then(() => connection.close()));
}

const amqp: Target = {
  protocol: 'amqp',
  listener: 'amqp',
  create: createQueue,
  async openSender(scene, name) {
    const channel = await (await openAmqp(scene)).createConfirmChannel();
    return () =>
      new Promise((resolve, reject) => {
        channel.sendToQueue(name, BODY, {}, (error: Error | null) =>
          error ? reject(error) : resolve(undefined),
        );
      });
  },
  async consume(scene, name) {
    const connection = await openAmqp(scene);
    const channels = await Promise.all(times(10, () => connection.createChannel()));
    for (const channel of channels) channel.consume(name, ignore).catch(ignore);
  },
  async openTransaction(scene, name) {
    const channel = await (await openAmqp(scene)).createChannel();
    // amqplib has no method for tx.select, so this names it and its answer by class and method id.
    await (channel as unknown as { rpc(...args: unknown[]): Promise<void> }).rpc(0x5a000a, {}, 0x5a000b);
    return async () => {
      channel.sendToQueue(name, BODY);
      await channel.checkQueue(name);
    };
  },
};

async function openStompSender(scene: Scene, name: string, transaction: string[] = []): Promise<Send> {
  const client = await openStomp(scene);
  let last = transaction.length > 0 ? callStomp(client, 'BEGIN', transaction) : Promise.resolve();
  let serial = 0;
  const send = async (): Promise<void> => {
    const headers = [`destination:/amq/queue/${name}`, ...transaction];
    // A SEND in a transaction gets its receipt only at the commit, so a later frame asks for one.
    if (transaction.length > 0) client.send('SEND', headers, TEXT);
    const { command } = await (transaction.length > 0
      ? client.call('BEGIN', [`transaction:${serial++}`])
      : client.call('SEND', headers, TEXT));
    if (command !== 'RECEIPT') throw new Error(`SEND was answered with ${command}`);
  };
  return () => (last = last.then(send));
}

async function openLink(connection: Connection, address: string): Promise<Send> {
  const sender = connection.open_sender(address);
  const waiting = new Map<Delivery | undefined, (isAccepted: boolean) => void>();
  for (const outcome of ['accepted', 'rejected', 'released'])
    sender.on(outcome, ({ delivery }: EventContext) => {
      waiting.get(delivery)?.(outcome === 'accepted');
      waiting.delete(delivery);
    });
  await once(sender, 'sendable');
  return async () => {
    const delivery = sender.send({ body: rhea.message.data_section(BODY) as unknown });
    if (!(await new Promise((resolve) => waiting.set(delivery, resolve))))
      throw new Error('The message was refused');
  };
}

function openReceivers(connection: Connection, source: string): void {
  times(10, () => connection.open_receiver({ source, autoaccept: false, credit_window: 200 }));
}

async function openProducer(
  { port }: Scene,
  name: string,
  transactionalId: string | null = null,
): Promise<Send> {
  const client = await KafkaWireClient.connect(port('kafka'));
  const producer =
    transactionalId === null ? undefined : await beginTransaction(client, name, transactionalId);
  let serial = 0;
  return async () => {
    const options = producer && {
      ...producer,
      isTransactional: true,
      baseSequence: Math.floor(serial / PARTITIONS),
    };
    const records = buildBatch([{ key: null, value: BODY, timestamp: Date.now() }], options);
    const topicData = [{ name, partitionData: [{ index: serial++ % PARTITIONS, records }] }];
    const { responses } = await client.call('Produce', 8, { transactionalId, acks: -1, topicData });
    requireKafkaSuccess(responses.flatMap(({ partitionResponses }) => partitionResponses));
  };
}

async function beginTransaction(
  client: KafkaWireClient,
  name: string,
  transactionalId: string,
): Promise<{ producerId: number; producerEpoch: number }> {
  const { producerId, producerEpoch } = await client.call('InitProducerId', 1, {
    transactionalId,
    transactionTimeoutMs: 60_000,
  });
  await client.call('AddPartitionsToTxn', 1, {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name, partitions: times(PARTITIONS, (index) => index) }],
  });
  return { producerId, producerEpoch };
}

function mqtt(qos: 0 | 1): Target {
  return {
    protocol: 'mqtt',
    variant: `qos${qos}`,
    listener: 'mqtt',
    isLive: true,
    async openSender(scene, name) {
      const client = await openMqtt(scene);
      return () => client.publishAsync(name, BODY, { qos: 1 });
    },
    async consume(scene, name) {
      const client = await openMqtt(scene);
      await client.subscribeAsync(name, { qos });
      client.stream.removeAllListeners('data').on('data', ignore);
    },
  };
}

export const SESSION_TARGETS: readonly Target[] = [
  amqp,
  {
    protocol: 'amqp',
    variant: 'transient',
    listener: 'amqp',
    create: (scene, name) => createQueue(scene, name, false),
    openSender: amqp.openSender,
  },
  {
    protocol: 'amqp10',
    listener: 'amqp',
    create: createQueue,
    openSender: async (scene, name) => openLink(await openAmqp10(scene), `/queues/${name}`),
    consume: async (scene, name) => openReceivers(await openAmqp10(scene), `/queues/${name}`),
  },
  {
    protocol: 'stomp',
    listener: 'stomp',
    create: createQueue,
    openSender: openStompSender,
    openTransaction: (scene, name) => openStompSender(scene, name, ['transaction:open']),
    async consume(scene, name) {
      const client = await openStomp(scene);
      client.socket.removeAllListeners('data').on('data', ignore);
      times(10, (id) =>
        client.send('SUBSCRIBE', [`id:${id}`, `destination:/amq/queue/${name}`, 'ack:client']),
      );
    },
  },
  {
    protocol: 'service-bus',
    listener: 'service-bus',
    async create({ port, defer }, name) {
      await manageEntity(port('service-bus'), 'PUT', name, { kind: 'Queue' });
      defer(() => manageEntity(port('service-bus'), 'DELETE', name));
    },
    openSender: async (scene, name) => openLink(await openAmqp10(scene, 'service-bus'), name),
    consume: async (scene, name) => openReceivers(await openAmqp10(scene, 'service-bus'), name),
  },
  {
    protocol: 'kafka',
    listener: 'kafka',
    async create({ port, defer }, name) {
      const client = await KafkaWireClient.connect(port('kafka'));
      const topics = [{ name, numPartitions: PARTITIONS, replicationFactor: 1 }];
      requireKafkaSuccess((await client.call('CreateTopics', 5, { topics })).topics);
      defer(() => client.call('DeleteTopics', 4, { topicNames: [name] }).then(() => client.close()));
    },
    openSender: openProducer,
    openTransaction: (scene, name) => openProducer(scene, name, crypto.randomUUID()),
    async consume({ port }, topic) {
      const client = await KafkaWireClient.connect(port('kafka'));
      const partitions = times(PARTITIONS, (partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes: MIB,
      }));
      client.socket.removeAllListeners('data').on('data', ignore);
      times(3, () => client.send('Fetch', 4, { maxBytes: 50 * MIB, topics: [{ topic, partitions }] }));
    },
  },
  mqtt(0),
  mqtt(1),
];
