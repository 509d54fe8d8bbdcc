import type { Channel, Options } from 'amqplib';
import { amqp } from '../../../test/support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../test/support/uniform-clients/amqp10.ts';
import { stompWs } from '../../../test/support/uniform-clients/stomp.ts';
import { bodyText } from '../../client/body.ts';
import type { Load } from '../load.ts';
import { addQueue, addVisitors, queueOf } from '../queues.ts';

const EXCHANGE = 'soak';
const FLOWS = [
  { name: 'amqp', persistent: true, batch: 40 },
  { name: 'amqp-transient', persistent: false, batch: 20 },
] as const;

/** Persistent and transient messages through a topic exchange, with dead letters, and short-lived connections, channels and queues. */
export async function addAmqp(load: Load): Promise<void> {
  const owner = await amqp.connect(load.endpoint);
  await owner.channel.assertExchange(EXCHANGE, 'topic');
  for (const { name, persistent, batch } of FLOWS) {
    await addQueue(load, amqp, {
      name,
      perSecond: 25,
      batch,
      role: 'rejects',
      // Routing keys do not repeat, as when they hold an id.
      send({ publisher }, _queue, messages, turn) {
        for (const { body } of messages)
          publisher.publish(EXCHANGE, `${name}.${turn}`, Buffer.from(body), { persistent });
        return publisher.waitForConfirms();
      },
    });
    await owner.channel.bindQueue(queueOf(name), EXCHANGE, `${name}.*`);
  }

  addVisitors(load, amqp, 2, ({ channel }) => useTemporaryQueue(channel, { exclusive: true }));
  load.every('short-lived AMQP channel', 2, async () => {
    const channel = await owner.connection.createChannel();
    channel.on('error', (error) => load.fail('AMQP channel', error));
    await useTemporaryQueue(channel, { exclusive: true, autoDelete: true });
    await channel.close();
  });
}

/** Durable messages through a RabbitMQ address, and short-lived connections to a KubeMQ address. */
export async function addAmqp10(load: Load): Promise<void> {
  await addQueue(load, amqp10, { name: 'amqp10', perSecond: 10, batch: 10, role: 'retries' });
  addVisitors(load, amqp10, 1, async ({ peer }, turn) => {
    const address = `events/soak.amqp10.${turn}`;
    await peer.next(peer.connection.open_receiver(address), 'receiver_open');
    await peer.send(await peer.sender(address), { body: bodyText() });
  });
}

/** Persistent messages with receipts over WebSocket, and short-lived connections with a topic subscription. */
export async function addStomp(load: Load): Promise<void> {
  await addQueue(load, stompWs, { name: 'stomp', perSecond: 10, batch: 10, role: 'retries' });
  addVisitors(load, stompWs, 1, async (client, turn) => {
    const topic = `/topic/soak.${turn}`;
    const received = new Promise((resolve) => client.stomp.subscribe(topic, resolve));
    await client.send(topic, [{ body: bodyText() }]);
    await received;
  });
}

/** Receives one message through a new queue and binding, and leaves it unacknowledged. */
async function useTemporaryQueue(channel: Channel, options: Options.AssertQueue): Promise<void> {
  const { queue } = await channel.assertQueue('', { durable: false, ...options });
  await channel.bindQueue(queue, EXCHANGE, queue);
  channel.publish(EXCHANGE, queue, Buffer.from(bodyText()));
  await new Promise((resolve, reject) => {
    channel.consume(queue, resolve).catch(reject);
  });
}
