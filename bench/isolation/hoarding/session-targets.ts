// The protocols with sessions of their own.
import { amqp } from '../../../test/support/uniform-clients/amqp.ts';
import { encode, Peer } from '../../../test/support/uniform-clients/amqp10-peer.ts';
import { kafka } from '../../../test/support/uniform-clients/kafka.ts';
import { mqtt } from '../../../test/support/uniform-clients/mqtt.ts';
import { serviceBus } from '../../../test/support/uniform-clients/service-bus.ts';
import { stomp } from '../../../test/support/uniform-clients/stomp.ts';
import { KafkaWireClient } from '../../../test/support/protocol-helpers/kafka-wire.ts';
import type { Scene } from '../case.ts';
import { open, openStomp, times } from '../clients.ts';
import { MIB } from '../limits.ts';
import { BODY, creates, ignore, sends, sendsInTransaction, type Send, type Target } from './target.ts';

const PARTITIONS = 50;

/** The messages are not persistent, as those of the client's own `send` would be. */
async function openAmqpSender(scene: Scene, name: string): Promise<Send> {
  const { publisher } = await amqp.connect(scene);
  return () =>
    new Promise((resolve, reject) => {
      publisher.sendToQueue(name, BODY, {}, (error: Error | null) =>
        error ? reject(error) : resolve(undefined),
      );
    });
}

function amqp10Links(listener: string, prefix: string): Omit<Target, 'protocol'> {
  return {
    listener,
    async openSender(scene, name) {
      const peer = await Peer.open(scene, { listener });
      const sender = await peer.sender(prefix + name);
      return () => peer.send(sender, encode({ body: BODY }, { durable: false }));
    },
    async consume(scene, name) {
      const { connection } = await Peer.open(scene, { listener });
      times(10, () =>
        connection.open_receiver({ source: prefix + name, autoaccept: false, credit_window: 200 }),
      );
    },
  };
}

function mqttTarget(qos: 0 | 1): Target {
  return {
    protocol: 'mqtt',
    variant: `qos${qos}`,
    listener: 'mqtt',
    isLive: true,
    openSender: sends(mqtt),
    async consume(scene, name) {
      const { connection } = await mqtt.connect(scene);
      await connection.subscribe(name, qos);
      connection.mqtt.stream.removeAllListeners('data').on('data', ignore);
    },
  };
}

export const SESSION_TARGETS: readonly Target[] = [
  {
    protocol: 'amqp',
    listener: 'amqp',
    create: creates(amqp),
    openSender: openAmqpSender,
    openTransaction: sendsInTransaction(amqp),
    async consume(scene, name) {
      const { connection } = await amqp.connect(scene);
      const channels = await Promise.all(times(10, () => connection.createChannel()));
      for (const channel of channels) channel.consume(name, ignore).catch(ignore);
    },
  },
  {
    protocol: 'amqp',
    variant: 'transient',
    listener: 'amqp',
    async create(scene, name) {
      const client = await open(scene, amqp);
      await client.channel.assertQueue(name, { durable: false });
      scene.defer(() => client.remove(name));
    },
    openSender: openAmqpSender,
  },
  { protocol: 'amqp10', create: creates(amqp), ...amqp10Links('amqp', '/queues/') },
  {
    protocol: 'stomp',
    listener: 'stomp',
    create: creates(amqp),
    openSender: sends(stomp),
    openTransaction: sendsInTransaction(stomp),
    async consume(scene, name) {
      const client = await openStomp(scene);
      client.socket.removeAllListeners('data').on('data', ignore);
      times(10, (id) =>
        client.send('SUBSCRIBE', [`id:${id}`, `destination:/amq/queue/${name}`, 'ack:client']),
      );
    },
  },
  { protocol: 'service-bus', create: creates(serviceBus), ...amqp10Links('service-bus', '') },
  {
    protocol: 'kafka',
    listener: 'kafka',
    create: creates(kafka, { partitions: PARTITIONS }),
    openSender: sends(kafka),
    openTransaction: sendsInTransaction(kafka),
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
  mqttTarget(0),
  mqttTarget(1),
];
