import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BrokerError } from '../../../src/core/errors.js';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.js';
import { startServer } from '../../support/broker/server.js';
import { AdminApi } from '../../support/clients/admin-api.js';
import { persistent, RawMqtt } from '../../support/clients/mqtt-wire.js';

const SHARED = '$share/g/data';
const UNSUBSCRIBE = { cmd: 'unsubscribe' as const, messageId: 1, unsubscriptions: [SHARED] };

async function start(mqtt = {}, journal = new MemoryJournal()) {
  const config = { testApi: { enable: true }, connectors: { mqtt } };
  const running = await startServer({ connectors: ['mqtt'], journal, config });
  onTestFinished(() => running.stop(0));
  const open = RawMqtt.open.bind(RawMqtt, running.address('mqtt').port);
  return { journal, api: new AdminApi(running), open, publisher: await open() };
}

type Started = Awaited<ReturnType<typeof start>>;

/** The member `a`, which has got the messages `0` and `1`, and has acknowledged neither. */
async function holdTwo({ open, publisher }: Started, qos: 1 | 2 = 1) {
  const member = await open(persistent('a'));
  await member.subscribe(SHARED, { qos }, 7);
  const ids: number[] = [];
  for (const payload of ['0', '1']) {
    await publisher.publish('data', payload, { qos });
    ids.push((await member.expect({ payload })).messageId!);
  }
  return { member, ids };
}

async function unsubscribe(member: RawMqtt): Promise<void> {
  member.send(UNSUBSCRIBE);
  await member.expect({ cmd: 'unsuback', granted: [0] });
}

/** The payloads that a client gets and acknowledges before a message that is published now. */
async function drain(client: RawMqtt, publisher: RawMqtt, ...filters: string[]): Promise<string[]> {
  const payloads: string[] = [];
  const subscriptions = [...filters, 'last'].map((topic) => ({ topic, qos: 1 as const }));
  client.send({ cmd: 'subscribe', messageId: 2, subscriptions });
  for (;;) {
    const packet = await client.next();
    if (packet?.cmd === 'suback') await publisher.publish('last', '');
    else if (packet?.cmd !== 'publish') throw new Error(`Unexpected packet: ${packet?.cmd}`);
    else {
      if (packet.qos === 1) client.send({ cmd: 'puback', messageId: packet.messageId! });
      if (packet.topic === 'last') return payloads;
      payloads.push(String(packet.payload));
    }
  }
}

async function resume({ open, publisher }: Started): Promise<string[]> {
  return drain(await open(persistent('a')), publisher);
}

/** Checks what `a` gets from its session and from the group after a crash behind each journal entry, from `work` until the shared subscription has ended. */
async function expectAfterEachCrash(
  { journal, api }: Started,
  work: () => Promise<unknown>,
  payloads: readonly string[],
): Promise<void> {
  const images: MemoryImage[] = [];
  const commit = journal.commit.bind(journal);
  const spy = vi.spyOn(journal, 'commit').mockImplementation(() => {
    for (;;) {
      const { groups } = journal.stats();
      commit(1);
      if (journal.stats().groups === groups) return;
      images.push(journal.image());
    }
  });
  await work();
  await expect.poll(() => api.names('kind=mqtt-shared-subscription')).toEqual([]);
  await journal.flush();
  spy.mockRestore();
  expect(images).not.toEqual([]);
  for (const image of images) {
    const { open, publisher } = await start({}, new MemoryJournal({ image }));
    expect((await drain(await open(persistent('a')), publisher, SHARED)).sort()).toEqual(payloads);
  }
}

describe('the unacknowledged messages of a shared subscription that ends', () => {
  it.each([1, 2] as const)('survive a crash while their member unsubscribes, with QoS %i', async (qos) => {
    const broker = await start();
    const { member } = await holdTwo(broker, qos);
    await expectAfterEachCrash(broker, () => unsubscribe(member), ['0', '1']);
  });

  it.each<[string, (other: RawMqtt, broker: Started) => Promise<unknown>]>([
    ['unsubscribes', unsubscribe],
    ['starts a clean session', (_, { open }) => open({ clientId: 'b' })],
    [
      'expires',
      (other, { api }) => other.drop().then(() => api.call('POST', 'test/clock', { advanceMs: 61_000 })),
    ],
  ])('survive a crash while another member, the last, %s', async (_, end) => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    const other = await broker.open(persistent('b', { sessionExpiryInterval: 60 }));
    await other.subscribe(SHARED);
    await unsubscribe(member);
    await expectAfterEachCrash(broker, () => end(other, broker), ['0', '1']);
  });

  it('are not sent again on their connection, and can be acknowledged there', async () => {
    const broker = await start();
    const { member, ids } = await holdTwo(broker);
    await unsubscribe(member);
    member.send({ cmd: 'puback', messageId: ids[0]! });
    expect(await drain(member, broker.publisher)).toEqual([]);
    await member.rest();
    const back = await broker.open(persistent('a'));
    await back.receive({ payload: '1', qos: 1, properties: { subscriptionIdentifier: 7 } });
    expect(await drain(back, broker.publisher)).toEqual([]);
  });

  it("can be acknowledged behind a backlog in the session's queue", async () => {
    const broker = await start({ capabilities: { maxInflight: 2 } });
    const { member, ids } = await holdTwo(broker);
    await member.subscribe('own');
    for (const payload of ['a', 'b', 'c']) await broker.publisher.publish('own', payload);
    await unsubscribe(member);
    for (const messageId of ids) member.send({ cmd: 'puback', messageId });
    expect(await drain(member, broker.publisher)).toEqual(['a', 'b', 'c']);
    await member.rest();
    expect(await resume(broker)).toEqual([]);
  });

  it('arrive once if the connection is taken over while they move', async () => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    await broker.journal.flush();
    broker.journal.faults.holdCommits = true;
    const { position } = broker.journal;
    member.send(UNSUBSCRIBE);
    await expect.poll(() => broker.journal.position).toBeGreaterThan(position);
    member.socket.destroy();
    const resumed = resume(broker);
    broker.journal.faults.holdCommits = false;
    broker.journal.commit();
    expect(await resumed).toEqual(['0', '1']);
  });

  it('keep their subscription if they cannot be stored for the session', async () => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    await broker.journal.flush();
    broker.journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk has failed');
    member.send(UNSUBSCRIBE);
    await member.expect({ cmd: 'disconnect' });
    expect(await resume(broker)).toEqual(['0', '1']);
  });

  it("wait for the end of the connection while the session's queue is full", async () => {
    const broker = await start({ capabilities: { maxInflight: 2 }, maxQueuedMessages: 2 });
    const { member, ids } = await holdTwo(broker);
    await member.subscribe('own');
    for (const payload of ['a', 'b', 'c', 'd']) await broker.publisher.publish('own', payload);
    await unsubscribe(member);
    member.send({ cmd: 'puback', messageId: ids[0]! });
    for (const payload of ['a', 'b', 'c', 'd']) await member.receive({ payload });
    await member.rest();
    expect(await resume(broker)).toEqual(['1']);
  });
});

describe('the unacknowledged messages of a member that has unsubscribed', () => {
  it('go to a remaining member when the connection ends', async () => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    const other = await broker.open();
    await other.subscribe(SHARED);
    await unsubscribe(member);
    await member.drop();
    for (const payload of ['0', '1']) await other.receive({ payload });
    expect(await resume(broker)).toEqual([]);
  });
});
