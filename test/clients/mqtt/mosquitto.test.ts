import { once } from 'node:events';
import { connect } from 'amqplib';
import { generate, type IConnectPacket, type IPublishPacket, type Packet } from 'mqtt-packet';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';

async function start(config: ServerOptions['config'] = {}, options: ServerOptions = {}) {
  const running = await startServer({ connectors: ['mqtt'], alone: true, config, ...options });
  onTestFinished(() => running.stop(0));
  return { open: RawMqtt.open.bind(RawMqtt, running.address('mqtt').port), running };
}

const MQTT_3_1 = { protocolId: 'MQIsdp', protocolVersion: 3 } as const;

describe('MQTT 3.1', () => {
  it('resumes a session without the Session Present flag, and takes a repeated SUBSCRIBE', async () => {
    const { open } = await start();
    const session = { ...MQTT_3_1, clientId: 'a client id of more than 23 characters', clean: false };
    const first = await open(session);
    const repeated = generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'a', qos: 2 }] });
    first.send(repeated.fill(0x8a, 0, 1));
    await first.expect({ cmd: 'suback', granted: [2] });
    await first.disconnect();
    await (await open(MQTT_3_1)).publish('a', 'queued', { qos: 2 });
    const second = await open(session);
    expect(second.connack).toMatchObject({ returnCode: 0, sessionPresent: false });
    await second.receive({ payload: 'queued', qos: 2 });
  });
});

it.each([MQTT_3_1, { protocolVersion: 4 } as const])(
  'gives a bridge of level $protocolVersion no echo, and the retain flag as published',
  async (version) => {
    const { open } = await start();
    const bridge = await open({ ...version, bridgeMode: true } as Partial<IConnectPacket>);
    const other = await open();
    for (const client of [bridge, other]) await client.subscribe('lamp/#');
    await bridge.publish('lamp/1', 'from the edge');
    await other.receive({ payload: 'from the edge' });
    other.send(other.publishOf('lamp/2', 'from the centre', { retain: true }));
    await bridge.receive({ payload: 'from the centre', retain: true });
    expect(await bridge.rest()).toEqual([]);
  },
);

describe('the $SYS topics', () => {
  it('show the counts to those who name them', async () => {
    const { open } = await start();
    const [client, other] = [await open(), await open()];
    await other.publish('kept', '12345', { retain: true });
    await other.subscribe('#', { qos: 0 });
    await client.subscribe('$SYS/#');
    const packets = (await client.rest()) as IPublishPacket[];
    expect(packets.every(({ retain }) => retain)).toBe(true);
    const values = packets.map(({ topic, payload }) => [topic.replace('$SYS/broker/', ''), String(payload)]);
    expect(Object.fromEntries(values)).toMatchObject({
      uptime: expect.stringMatching(/^\d+ seconds$/),
      'clients/connected': '2',
      'subscriptions/count': '2',
      'retained messages/count': '1',
      'messages/received': '5',
      'publish/messages/received': '1',
      'publish/bytes/received': '5',
      'publish/bytes/sent': '5',
      'load/publish/received/1min': expect.stringMatching(/^[01]\.\d\d$/),
    });
    expect(await other.rest()).toMatchObject([{ topic: 'kept' }]);
  });

  it('send what has changed every 10 seconds', async () => {
    const clock = new ManualClock();
    const { open } = await start({ store: { engine: 'memory' } }, { clock });
    const client = await open();
    await client.subscribe('$SYS/broker/clients/connected');
    await client.expect({ payload: '1', retain: true });
    clock.advance(10_000);
    await open();
    clock.advance(10_000);
    await client.expect({ payload: '2', retain: false });
  });

  it("refuse a client's message, retained message and will, but take a bridge's state", async () => {
    const { open } = await start();
    const client = await open();
    for (const retain of [false, true])
      expect(await client.publish('$SYS/broker/uptime', 'x', { retain })).toBe(0x87);
    expect(await client.publish('$SYS/broker/connection/edge/state', '1')).toBe(0x10);
    const will = { topic: '$SYS/broker/uptime', payload: Buffer.from('x') };
    expect((await open({ will })).connack).toMatchObject({ reasonCode: 0x87 });
  });

  it('take nothing from the admin API, a route or the exchange', async () => {
    const config = { connectors: { mqtt: { exchange: 'amq.topic' } } };
    const { open, running } = await start(config, { connectors: ['mqtt', 'amqp', 'native'] });
    const post = async (path: string, body: object): Promise<string> => {
      const headers = { 'content-type': 'application/json' };
      const url = `${urlOf(running, 'api')}/api/v1/${path}`;
      return (await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })).text();
    };
    const subscriber = await open();
    await subscriber.subscribe('$SYS/forged');
    await subscriber.subscribe('last');
    await post('resources/native-queue', { name: 'jobs' });
    const refusals = await Promise.all([
      post('resources/mqtt-retained', { name: '$SYS/forged', payload: 'x' }),
      post(`queues/${encodeURIComponent('mqtt.$SYS/forged')}/publish`, { body: 'x' }),
      post('resources/route', { name: 'forge', from: 'jobs', to: 'mqtt.$SYS/forged' }),
    ]);
    for (const refusal of refusals) expect(refusal).toMatch(/belongs? to the broker/);
    const amqp = await connect(`amqp://127.0.0.1:${running.address('amqp').port}`);
    const channel = await amqp.createConfirmChannel();
    for (const key of ['$SYS.forged', 'last']) channel.publish('amq.topic', key, Buffer.from(key));
    await channel.waitForConfirms();
    await amqp.close();
    await subscriber.receive({ topic: 'last' });
  });
});

it('stores 5,000 subscriptions of one session by default', async () => {
  const client = await (await start()).open({ protocolVersion: 4, clean: false });
  const topicOf = (n: number): string => `homeassistant/binary_sensor/${String(n).padStart(40, '0')}/state`;
  const subscriptions = Array.from({ length: 5001 }, (_, n) => ({ topic: topicOf(n), qos: 1 as const }));
  client.send({ cmd: 'subscribe', messageId: 1, subscriptions });
  await client.expect({ granted: [...new Array<number>(5000).fill(1), 0x80] });
});

it('answers each of many SUBSCRIBE packets that arrive together, in order', async () => {
  const client = await (
    await start({ connectors: { mqtt: { maxSubscriptions: 1499 } } })
  ).open({ clean: false });
  const ids = Array.from({ length: 1500 }, (_, n) => n + 1);
  client.send(
    ...ids.map((messageId): Packet => ({
      cmd: 'subscribe',
      messageId,
      subscriptions: [{ topic: `s/${messageId}`, qos: 1 }],
    })),
    client.publishOf('s/1499', 'behind them', { qos: 0 }),
  );
  for (const messageId of ids) await client.expect({ messageId, granted: [messageId < 1500 ? 1 : 0x97] });
  await client.expect({ payload: 'behind them' });
});

describe('a slow reader', () => {
  const retain = async (client: RawMqtt, count: number, bytes: number): Promise<void> => {
    for (let n = 0; n < count; n++) await client.publish(`kept/${n}`, Buffer.alloc(bytes), { retain: true });
  };

  it('with QoS 0 gets every retained message, and the live ones meanwhile', async () => {
    const { open } = await start({ connectors: { mqtt: { maxBufferedBytes: 2 ** 20 } } });
    const [publisher, reader] = [await open(), await open()];
    // More than the sockets' buffers hold.
    await retain(publisher, 100, 200_000);
    reader.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'kept/#', qos: 0 }] });
    await once(reader.socket, 'data');
    reader.socket.pause();
    for (let n = 0; n < 100; n++) await publisher.publish('kept/live', 'live');
    reader.socket.resume();
    await reader.expect({ cmd: 'suback' });
    let live = 0;
    for (let retained = 0; retained < 100;)
      if (((await reader.next()) as IPublishPacket).retain) retained++;
      else live++;
    expect(live + (await reader.rest()).length).toBe(100);
  });

  it.each([{ maxQueuedMessages: 10 }, { maxQueuedBytes: 2000 }])(
    'with QoS 1 gets more retained messages than its queue holds with %o',
    async (mqtt) => {
      const { open } = await start({ connectors: { mqtt } });
      const [publisher, reader] = [await open(), await open()];
      await retain(publisher, 30, 100);
      await reader.subscribe('kept/#');
      await publisher.publish('kept/live', 'live');
      const topics = new Set<string>();
      while (topics.size < 31) topics.add((await reader.receive({})).topic);
      expect(await reader.rest()).toEqual([]);
    },
  );
});
