import { once } from 'node:events';
import { connect } from 'amqplib';
import rhea, { type Delivery } from 'rhea';
import { expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../src/app/index.js';
import { nextTurn } from '../../src/base/turn.js';
import { startServer } from '../support/broker/server.js';
import { persistent, RawMqtt } from '../support/clients/mqtt-wire.js';
import { frame, RawStomp } from '../support/clients/raw-stomp.js';
import { shortenSlices } from '../support/core/short-slices.js';
import { temporaryFolder } from '../support/harness/folder.js';

/** As many as an MQTT client may hold. */
const BODIES = Array.from({ length: 200 }, (_, at) => String(at));

/** Each sends and receives the messages, and returns a function that acknowledges them all, one by one. */
const CLIENTS: Record<string, (server: RunningBroker) => Promise<() => void>> = {
  async 'AMQP 0-9-1'(server) {
    const connection = await connect(
      { hostname: '127.0.0.1', port: server.address('amqp').port },
      { noDelay: true },
    );
    connection.on('error', () => undefined);
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('jobs');
    for (const body of BODIES) channel.sendToQueue('jobs', Buffer.from(body), { persistent: true });
    await channel.waitForConfirms();
    const acks: (() => void)[] = [];
    await channel.consume('jobs', (message) => acks.push(() => channel.ack(message!)));
    await expect.poll(() => acks.length).toBe(BODIES.length);
    return () => acks.forEach((ack) => ack());
  },
  async 'AMQP 1.0'(server) {
    const address = { host: '127.0.0.1', port: server.address('amqp').port };
    const declaring = await connect({ hostname: address.host, port: address.port });
    await (await declaring.createChannel()).assertQueue('jobs');
    await declaring.close();
    const connection = rhea.create_container().connect({ ...address, reconnect: false });
    for (const event of ['error', 'disconnected']) connection.on(event, () => undefined);
    const deliveries: Delivery[] = [];
    connection
      .open_receiver({ source: '/queues/jobs', autoaccept: false })
      .on('message', ({ delivery }) => deliveries.push(delivery));
    const sender = connection.open_sender('/queues/jobs');
    await once(sender, 'sendable');
    for (const body of BODIES) sender.send({ body, durable: true });
    await expect.poll(() => deliveries.length).toBe(BODIES.length);
    // The client would join the acknowledgements of rising deliveries into one frame.
    return () => deliveries.reverse().forEach((delivery) => delivery.accept());
  },
  async STOMP(server) {
    const client = await RawStomp.open(server.address('stomp').port);
    await client.call('CONNECT', ['accept-version:1.2']);
    client.send('SUBSCRIBE', ['id:1', 'destination:/queue/jobs', 'ack:client-individual']);
    for (const body of BODIES) client.send('SEND', ['destination:/queue/jobs', 'persistent:true'], body);
    await expect.poll(() => client.frames.length).toBe(BODIES.length);
    return () =>
      client.socket.write(
        client.frames.map(({ headers }) => frame('ACK', [`id:${headers['ack']}`])).join(''),
      );
  },
  async MQTT(server) {
    const { port } = server.address('mqtt');
    const [reader, writer] = [await RawMqtt.open(port, persistent('reader')), await RawMqtt.open(port)];
    await reader.subscribe('jobs', { qos: 1 });
    writer.send(...BODIES.map((body) => writer.publishOf('jobs', body)));
    const acks: { cmd: 'puback'; messageId: number }[] = [];
    for (const payload of BODIES)
      acks.push({ cmd: 'puback', messageId: (await reader.expect({ payload })).messageId! });
    return () => reader.send(...acks);
  },
};

it.each(Object.keys(CLIENTS))(
  'a busy broker that stops applies the %s acknowledgements that it has received',
  async (name) => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const start = async (): Promise<RunningBroker> => {
      const config = { connectors: { stomp: { enable: true } } };
      const started = await startServer({
        connectors: ['amqp', 'mqtt'],
        alone: true,
        folder: folder.path,
        config,
      });
      onTestFinished(() => started.stop(0));
      return started;
    };
    const server = await start();
    const acknowledge = await CLIENTS[name]!(server);
    await expect.poll(() => server.broker.stats().messages).toBe(BODIES.length);
    shortenSlices(1);
    acknowledge();
    // By then all have been read from the socket, and wait for their turns.
    while (server.broker.stats().messages > BODIES.length * 0.75) await nextTurn();
    await server.stop(20_000);
    expect((await start()).broker.stats().messages).toBe(0);
  },
);
