import { connect, type ConfirmChannel, type ConsumeMessage, type Options } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Bodies } from '../../../src/core/queue/state/bodies.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

/** The publisher and the consumer may use different nodes. */
export interface Ports {
  readonly publisher: number;
  readonly consumer: number;
  readonly stomp: number;
}

const ORDERED = { 'x-group-mode': 'ordered', 'x-group-header': 'key' };
const FAIR = { ...ORDERED, 'x-group-mode': 'fair' };
const QUORUM = { 'x-queue-type': 'quorum' };
const FULL = { 'x-max-length': 1, 'x-overflow': 'reject-publish' };
const TO_OWN_TAIL = { 'x-dead-letter-exchange': '' };
const BURST = 1000;
let queues = 0;

async function channelTo(port: number): Promise<ConfirmChannel> {
  const connection = await connect(`amqp://127.0.0.1:${port}`, { noDelay: true });
  onTestFinished(() => connection.close());
  return connection.createConfirmChannel();
}

async function start(ports: Ports, table: object) {
  const publisher = await channelTo(ports.publisher);
  const channel = await channelTo(ports.consumer);
  const { queue } = await publisher.assertQueue(`waiting-${++queues}`, { arguments: table });
  const got: ConsumeMessage[] = [];
  return {
    publisher,
    channel,
    queue,
    got,
    texts: () => got.map(({ content }) => content.toString()),
    consume: async (options: Options.Consume = {}, from = queue) => {
      await channel.consume(from, (message) => got.push(message!), options);
      // Its credit has reached the queue by the time that this is answered.
      await channel.checkQueue(from);
    },
    send: (body: string | Buffer, key: number, to = queue) =>
      publisher.sendToQueue(to, Buffer.from(body), { persistent: true, headers: { key } }),
  };
}

/** No body is found in memory, so the sorter and the deliveries pause on any machine. */
function readFromDisk(): void {
  vi.spyOn(Bodies.prototype, 'peek').mockReturnValue(undefined);
}

/** Sends `first` and `second` of one group, and waits until the second one fills the queue. */
async function fill(rig: Awaited<ReturnType<typeof start>>): Promise<void> {
  for (const text of ['first', 'second']) {
    rig.send(text, 1);
    await rig.publisher.waitForConfirms();
  }
}

/** Declares the tests that one node and a cluster must both pass. */
export function waitingConsumerCases(ports: () => Ports): void {
  describe('beside an idle consumer', () => {
    it.each([
      ['ordered groups and a length limit', { ...ORDERED, 'x-max-length': 10 }],
      ['fair groups and a length limit', { ...FAIR, ...QUORUM, 'x-max-length': 10 }],
      ['ordered groups and a TTL of 0', { ...ORDERED, 'x-message-ttl': 0 }],
      ['no groups and a TTL of 0', { 'x-message-ttl': 0 }],
    ])('a queue with %s drops nothing of a burst', async (_, table) => {
      const { publisher, got, consume, send } = await start(ports(), table);
      await consume();
      readFromDisk();
      for (let key = 0; key < BURST; key++) send('x', key);
      await publisher.waitForConfirms();
      await expect.poll(() => got.length).toBe(BURST);
    });

    it.each([
      ['a length limit', { 'x-max-length': 2 }],
      ['a TTL of 0', { 'x-message-ttl': 0 }],
    ])('an ordered group with %s drops nothing that a no-ack consumer can take', async (_, table) => {
      const { publisher, texts, consume, send } = await start(ports(), { ...ORDERED, ...table });
      await consume({ noAck: true });
      const sent = Array.from({ length: 8 }, (_, i) => String(i));
      for (const text of sent) send(text, 1);
      await publisher.waitForConfirms();
      await expect.poll(texts).toEqual(sent);
    });

    it('a queue with ordered groups and reject-publish refuses nothing of a burst', async () => {
      const { publisher, got, consume, send } = await start(ports(), { ...ORDERED, ...FULL });
      await consume();
      for (let key = 0; key < 500; key++) send('x', key);
      await publisher.waitForConfirms();
      await expect.poll(() => got.length).toBe(500);
    });

    it('a queue with groups and a TTL of 0 delivers a message that is too large for the cache', async () => {
      const { got, consume, send } = await start(ports(), { ...ORDERED, 'x-message-ttl': 0 });
      await consume();
      send(Buffer.alloc(40 * 2 ** 20), 1);
      await expect.poll(() => got.length).toBe(1);
    });

    it('a queue with a length limit drops nothing behind a message that fills the window', async () => {
      const { got, consume, send } = await start(ports(), { ...QUORUM, 'x-max-length': 8 });
      await consume({ noAck: true });
      send(Buffer.alloc(1_200_000), 0);
      for (let key = 1; key <= 300; key++) send('x', key);
      await expect.poll(() => got.length).toBe(301);
    });
  });

  describe('a full queue that retries through its own tail', () => {
    it.each([
      ['a classic queue', FULL, 1],
      ['a quorum queue', { ...FULL, ...QUORUM }, 1],
      ['drop-head', { 'x-max-length': 1 }, 1],
      ['ordered groups', { ...FULL, ...ORDERED }, 1],
      ['ordered groups and no prefetch', { ...FULL, ...ORDERED }, 0],
      ['fair groups', { ...FULL, ...FAIR }, 1],
    ])('keeps a rejected message, with %s', async (_, table, prefetch) => {
      const rig = await start(ports(), { ...table, ...TO_OWN_TAIL });
      const { channel, got, texts } = rig;
      await channel.prefetch(prefetch);
      await rig.consume();
      await fill(rig);
      await expect.poll(texts).toEqual(['first']);
      channel.nack(got[0]!, false, false);
      await expect.poll(texts).toEqual(['first', 'second']);
      channel.reject(got[1]!, false);
      await expect.poll(texts).toEqual(['first', 'second', 'first']);
      channel.ack(got[2]!);
      await expect.poll(texts).toEqual(['first', 'second', 'first', 'second']);
    });

    it('keeps a message that is rejected in a transaction', async () => {
      const rig = await start(ports(), { ...FULL, ...TO_OWN_TAIL });
      const stomp = await subscribe(ports(), rig.queue);
      await fill(rig);
      const first = await stomp.next();
      stomp.send('BEGIN', ['transaction:t']);
      stomp.send('NACK', [`id:${first.headers['ack']}`, 'requeue:false', 'transaction:t']);
      stomp.send('COMMIT', ['transaction:t']);
      stomp.send('ACK', [`id:${(await stomp.next()).headers['ack']}`]);
      await expect.poll(() => stomp.frames.map(({ body }) => body.toString())).toEqual(['first']);
    });

    it('keeps a message that an AMQP 1.0 receiver with credit rejects', async () => {
      const rig = await start(ports(), { ...FULL, ...ORDERED, ...TO_OWN_TAIL });
      const links = await LinkClient.connect(ports().consumer);
      onTestFinished(() => links.close());
      const receiver = (await links.receiver(`/queues/${rig.queue}`)).grant(9);
      rig.send('first', 1);
      const first = await receiver.next();
      rig.send('second', 1);
      await rig.publisher.waitForConfirms();
      first.settle({ kind: 'rejected' });
      (await receiver.next()).settle();
      expect((await receiver.next()).text).toBe('first');
    });
  });

  it('two full queues keep the messages that they dead-letter into each other', async () => {
    const other = `other-${++queues}`;
    const rig = await start(ports(), { ...FULL, ...TO_OWN_TAIL, 'x-dead-letter-routing-key': other });
    const { channel, got, texts } = rig;
    const table = { ...FULL, ...TO_OWN_TAIL, 'x-dead-letter-routing-key': rig.queue };
    await rig.publisher.assertQueue(other, { arguments: table });
    await channel.prefetch(1);
    await rig.consume();
    await rig.consume({}, other);
    await fill(rig);
    for (const text of ['third', 'fourth']) {
      rig.send(text, 1, other);
      await rig.publisher.waitForConfirms();
    }
    await expect.poll(() => got.length).toBe(2);
    channel.nackAll(false);
    await expect.poll(() => got.length).toBe(4);
    channel.ackAll();
    await expect.poll(() => texts().slice(4).sort()).toEqual(['first', 'third']);
  });
}

async function subscribe(ports: Ports, queue: string): Promise<RawStomp> {
  const stomp = await RawStomp.open(ports.stomp);
  onTestFinished(() => void stomp.socket.destroy());
  stomp.send('CONNECT', ['accept-version:1.2', 'host:/']);
  await stomp.next();
  const headers = ['id:1', `destination:/amq/queue/${queue}`, 'ack:client-individual', 'prefetch-count:1'];
  await stomp.call('SUBSCRIBE', headers);
  return stomp;
}
