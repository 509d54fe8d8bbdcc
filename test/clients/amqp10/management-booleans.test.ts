import { once } from 'node:events';
import rhea, { type EventContext } from 'rhea';
import { expect, it, onTestFinished } from 'vitest';
import { useServer } from '../../support/broker/server.ts';

const server = useServer({ connectors: ['amqp'], config: { connectors: { amqp10: { enable: true } } } });

// RabbitMQ's JavaScript client for AMQP 1.0 is built on rhea, and compares a queue's flags with 1.
it("writes the booleans of the management node's answers as RabbitMQ does, which rhea reads as numbers", async () => {
  const { port } = server().address('amqp');
  const connection = rhea
    .create_container()
    .connect({ host: '127.0.0.1', port, username: 'guest', password: 'guest' });
  onTestFinished(async () => {
    connection.close();
    await once(connection, 'connection_close');
  });
  const ends = { source: { address: '/management' }, target: { address: '/management' } };
  const pair = { ...ends, name: 'pair', snd_settle_mode: 1, properties: { paired: true } } as const;
  const sender = connection.open_sender(pair);
  await once(sender, 'sender_open');
  const receiver = connection.open_receiver(pair);
  await once(receiver, 'receiver_open');
  const body = { durable: true, arguments: { 'x-single-active-consumer': true } };
  sender.send({ message_id: 'one', reply_to: '$me', to: '/queues/jobs', subject: 'PUT', body });
  const [{ message }] = (await once(receiver, 'message')) as [EventContext];
  expect(message?.body).toMatchObject({
    durable: 1,
    exclusive: 0,
    auto_delete: 0,
    arguments: { 'x-single-active-consumer': 1 },
  });
});
