import { once } from 'node:events';
import { connect } from 'amqplib';
import rhea, { type Delivery } from 'rhea';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../src/app/start.ts';
import { nextTurn } from '../../src/base/turn.ts';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { MemoryJournal } from '../../src/journal/memory/index.ts';
import { startServer } from '../support/broker/server.ts';
import { persistent, RawMqtt } from '../support/protocol-helpers/mqtt-wire.ts';
import { frame, RawStomp } from '../support/protocol-helpers/raw-stomp.ts';
import { shortenSlices } from '../support/core/short-slices.ts';
import { temporaryFolder } from '../support/harness/folder.ts';

/** As many as an MQTT client may hold. */
const BODIES = Array.from({ length: 200 }, (_, at) => String(at));
const QUEUES = ['jobs', 'copies'];
const WITH_STOMP = { connectors: { stomp: { enable: true } } };

/**
 * Each sends and receives the messages, and returns a function that acknowledges them all, one by one. A client that forwards
 * publishes a copy before each acknowledgement, and does not wait for its confirmation.
 */
const CLIENTS: Record<string, (server: RunningBroker) => Promise<(forwards: boolean) => void>> = {
  async 'AMQP 0-9-1'(server) {
    const connection = await connect(
      { hostname: '127.0.0.1', port: server.address('amqp').port },
      { noDelay: true },
    );
    connection.on('error', () => undefined);
    const channel = await connection.createConfirmChannel();
    for (const queue of QUEUES) await channel.assertQueue(queue);
    for (const body of BODIES) channel.sendToQueue('jobs', Buffer.from(body), { persistent: true });
    await channel.waitForConfirms();
    const acks: (() => void)[] = [];
    await channel.consume('jobs', (message) => acks.push(() => channel.ack(message!)));
    await expect.poll(() => acks.length).toBe(BODIES.length);
    return (forwards) => {
      for (const ack of acks) {
        if (forwards) channel.sendToQueue('copies', Buffer.from('copy'), { persistent: true });
        ack();
      }
    };
  },
  async 'AMQP 1.0'(server) {
    const address = { host: '127.0.0.1', port: server.address('amqp').port };
    const declaring = await connect({ hostname: address.host, port: address.port });
    const channel = await declaring.createChannel();
    for (const queue of QUEUES) await channel.assertQueue(queue);
    await declaring.close();
    const connection = rhea.create_container().connect({ ...address, reconnect: false });
    for (const event of ['error', 'disconnected']) connection.on(event, () => undefined);
    const deliveries: Delivery[] = [];
    connection
      .open_receiver({ source: '/queues/jobs', autoaccept: false })
      .on('message', ({ delivery }) => deliveries.push(delivery));
    const sender = connection.open_sender('/queues/jobs');
    await once(sender, 'sendable');
    const copier = connection.open_sender('/queues/copies');
    await once(copier, 'sendable');
    for (const body of BODIES) sender.send({ body, durable: true });
    await expect.poll(() => deliveries.length).toBe(BODIES.length);
    // The client would join the acknowledgements of rising deliveries into one frame.
    return (forwards) => {
      for (const delivery of deliveries.reverse()) {
        if (forwards) {
          expect(copier.sendable()).toBe(true);
          copier.send({ body: 'copy', durable: true });
        }
        delivery.accept();
      }
    };
  },
  async STOMP(server) {
    const client = await RawStomp.open(server.address('stomp').port);
    await client.call('CONNECT', ['accept-version:1.2']);
    client.send('SUBSCRIBE', ['id:1', 'destination:/queue/jobs', 'ack:client-individual']);
    for (const body of BODIES) client.send('SEND', ['destination:/queue/jobs', 'persistent:true'], body);
    await expect.poll(() => client.frames.length).toBe(BODIES.length);
    const copy = frame('SEND', ['destination:/queue/copies', 'persistent:true'], 'copy');
    return (forwards) =>
      client.socket.write(
        client.frames
          .map(({ headers }) => (forwards ? copy : '') + frame('ACK', [`id:${headers['ack']}`]))
          .join(''),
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

/** Stops the broker in the middle of the client's input, and returns the number of messages after a restart. */
async function messagesAfterStop(name: string, { forwards }: { forwards: boolean }): Promise<number> {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const start = async (): Promise<RunningBroker> => {
    const started = await startServer({
      connectors: ['amqp', 'mqtt'],
      alone: true,
      folder: folder.path,
      config: WITH_STOMP,
    });
    onTestFinished(() => started.stop(0));
    return started;
  };
  const server = await start();
  const acknowledge = await CLIENTS[name]!(server);
  await expect.poll(() => server.broker.stats().messages).toBe(BODIES.length);
  shortenSlices(1);
  acknowledge(forwards);
  // By then all have been read from the socket, and wait for their turns.
  const handled = (): number =>
    server.broker
      .queues('')
      .map((queue) => server.broker.queueStats(queue)!)
      .reduce((sum, { sent, acknowledged }) => sum + sent + acknowledged, -BODIES.length);
  while (handled() < BODIES.length / 4) await nextTurn();
  await server.stop(20_000);
  return (await start()).broker.stats().messages;
}

it.each(Object.keys(CLIENTS))(
  'a busy broker that stops applies the %s acknowledgements that it has received',
  async (name) => {
    expect(await messagesAfterStop(name, { forwards: false })).toBe(0);
  },
);

it('a stop sends an MQTT client nothing more, and waits for its acknowledgement', async () => {
  const journal = new MemoryJournal();
  const server = await startServer({ connectors: ['mqtt'], journal });
  const { port } = server.address('mqtt');
  const [reader, writer] = [await RawMqtt.open(port, persistent('reader')), await RawMqtt.open(port)];
  await reader.subscribe('jobs', { qos: 1 });
  writer.send(writer.publishOf('jobs', 'held'));
  await writer.expect({ cmd: 'puback' });
  const { messageId } = await reader.expect({ payload: 'held' });
  const stopped = server.stop(20_000);
  writer.send(writer.publishOf('jobs', 'late'));
  await writer.expect({ cmd: 'puback' });
  reader.send({ cmd: 'puback', messageId: messageId! });
  await reader.expect({ cmd: 'disconnect' });
  await stopped;
});

// MQTT's relays are in mqtt/relay.test.ts.
describe.each(['AMQP 0-9-1', 'AMQP 1.0', 'STOMP'])(
  'a relay of %s that does not wait for its confirms',
  (name) => {
    it('neither loses nor repeats a message when a busy broker stops', async () => {
      expect(await messagesAfterStop(name, { forwards: true })).toBe(BODIES.length);
    });

    async function start() {
      const journal = new MemoryJournal();
      const server = await startServer({ connectors: ['amqp'], journal, config: WITH_STOMP });
      onTestFinished(() => {
        journal.faults.holdCommits = false;
        journal.commit();
        return server.stop(0);
      });
      const relay = await CLIENTS[name]!(server);
      const [jobs, copies] = QUEUES.map((queue) => `amqp.default.${queue}` as ChannelName);
      const counts = (): number[] => [
        server.broker.queueStats(jobs!)!.acknowledged,
        server.broker.queueStats(copies!)?.ready ?? 0,
      ];
      // STOMP declares a queue with its first send.
      if (name === 'STOMP') {
        const connection = await connect({ hostname: '127.0.0.1', port: server.address('amqp').port });
        await (await connection.createChannel()).assertQueue('copies');
        await connection.close();
      }
      return { journal, server, counts, relay: () => relay(true) };
    }

    it('keeps each original until its copy is stored', async () => {
      const { journal, server, counts, relay } = await start();
      journal.faults.holdCommits = true;
      relay();
      await expect.poll(() => server.broker.stats().messages).toBe(2 * BODIES.length);
      expect(counts()).toEqual([0, 0]);
      journal.faults.holdCommits = false;
      journal.commit();
      await expect.poll(counts).toEqual([BODIES.length, BODIES.length]);
    });

    it('does not hold up a stop if there is no room for its copies, and keeps the originals', async () => {
      const { journal, server, counts, relay } = await start();
      journal.faults.lowSpace = true;
      relay();
      // The grace period is longer than the test may take.
      await server.stop(3_600_000);
      expect(counts()).toEqual([0, 0]);
    });

    it('has its copies stored by a stop during a resource alarm', async () => {
      const { journal, server, counts, relay } = await start();
      Object.assign(journal.faults, { lowSpace: true, moveRoomBytes: 2 ** 20 });
      relay();
      // Its 200 publishes and acknowledgements arrive within the time that a stop gives to consumers.
      await server.stop(20_000);
      const [acknowledged, copies] = counts();
      expect(copies).toBeGreaterThanOrEqual(Math.max(acknowledged!, 1));
    });
  },
);
