import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';

const SHARED = '$share/g/data';

async function start(mqtt = {}) {
  const running = await startServer({
    connectors: ['mqtt'],
    alone: true,
    config: { testApi: { enable: true }, connectors: { mqtt } },
  });
  onTestFinished(() => running.stop(0));
  const open = RawMqtt.open.bind(RawMqtt, running.address('mqtt').port);
  const advance = (seconds: number) =>
    new AdminApi(running).call('POST', 'test/clock', { advanceMs: seconds * 1000 });
  return { advance, open, publisher: await open() };
}

describe('No Local', () => {
  it('does not answer a publish with No Matching Subscribers', async () => {
    const { publisher } = await start();
    await publisher.subscribe('data', { nl: true });
    expect(await publisher.publish('data', 'own')).toBe(0);
  });

  it.each([0, 600])(
    "keeps a client's will from its own session, with a delay of %i seconds",
    async (delay) => {
      const { advance, open, publisher } = await start();
      const properties = { willDelayInterval: delay };
      const will = { topic: 'data', payload: Buffer.from('will'), qos: 1, properties } as const;
      const client = await open({ ...persistent('a'), will });
      await client.subscribe('data', { nl: true });
      await publisher.subscribe('data', { nl: true });
      await client.drop();
      await advance(delay + 1);
      await publisher.receive({ payload: 'will' });
      await publisher.publish('data', 'other');
      await (await open(persistent('a'))).receive({ payload: 'other' });
    },
  );
});

describe('a message that waits for the Receive Maximum', () => {
  it.each([
    ['data', 1],
    [SHARED, 0],
    [SHARED, 1],
    [SHARED, 2],
  ] as const)('expires, for %s with QoS %i', async (filter, qos) => {
    const { advance, open, publisher } = await start();
    const client = await open({ properties: { receiveMaximum: 2 } });
    await client.subscribe('first', { qos: 2 });
    await client.subscribe(filter, { qos: 2 });
    for (const messageId of [1, 2]) {
      await publisher.publish('first', '', { qos: 2 });
      await client.expect({ cmd: 'publish', messageId });
      client.send({ cmd: 'pubrec', messageId });
      await client.expect({ cmd: 'pubrel' });
    }
    await publisher.publish('data', 'before');
    await publisher.publish('data', 'expired', { qos, properties: { messageExpiryInterval: 600 } });
    await publisher.publish('data', 'after');
    await advance(601);
    client.send({ cmd: 'pubcomp', messageId: 1 });
    for (const payload of ['before', 'after']) await client.receive({ payload });
  });
});

describe('a shared subscription', () => {
  it('keeps its order when a member subscribes again', async () => {
    const { open, publisher } = await start();
    const [busy, other] = [await open({ properties: { receiveMaximum: 1 } }), await open()];
    await busy.subscribe('first');
    await busy.subscribe(SHARED);
    await publisher.publish('first', '');
    const { messageId = 0 } = await busy.expect({ topic: 'first' });
    await publisher.publish('data', '0');
    await other.subscribe(SHARED);
    await publisher.publish('data', '1');
    await other.receive({ payload: '1' });
    await busy.subscribe(SHARED, {}, 7);
    busy.send({ cmd: 'puback', messageId });
    expect(await other.rest()).toEqual([]);
    await busy.receive({ payload: '0' });
    await other.disconnect();
    await publisher.publish('data', '2');
    await busy.receive({ payload: '2', properties: { subscriptionIdentifier: 7 } });
  });

  it.each([
    [false, ['0', '1', 'last']],
    [true, ['last']],
  ])(
    "completes its last member's deliveries after it has ended (Clean Start: %s)",
    async (clean, payloads) => {
      const { open, publisher } = await start();
      const member = await open(persistent('a'));
      await member.subscribe(SHARED);
      for (const payload of ['0', '1']) {
        await publisher.publish('data', payload);
        await member.expect({ payload });
      }
      member.send({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: [SHARED] });
      await member.expect({ cmd: 'unsuback' });
      const back = await open({ ...persistent('a'), clean });
      for (const payload of payloads.slice(0, -1)) await back.receive({ payload, qos: 1 });
      await back.subscribe('data');
      await publisher.publish('data', 'last');
      await back.receive({ payload: 'last' });
    },
  );
});

describe('a connection with two subscriptions to one queue', () => {
  it('gets a burst in order', async () => {
    const { open, publisher } = await start({ mapping: 'kubemq' });
    const client = await open();
    const payloads = ['0', '1', '2', '3', '4', '5'];
    for (const group of ['g', 'h']) await client.subscribe(`$share/${group}/queues/jobs`);
    await client.rest();
    publisher.send(...payloads.map((payload) => publisher.publishOf('queues/jobs', payload)));
    for (const payload of payloads) await client.receive({ payload });
  });
});
