import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import { startServer, type ServerOptions } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const SHARED = '$share/g/data';
const QUEUE = channelName('mqtt.~share.g~data');
const ALL = { ready: true, delayed: true, inFlight: true };
const UNSUBSCRIBE = { cmd: 'unsubscribe' as const, messageId: 1, unsubscriptions: [SHARED] };

async function startOn(store: Pick<ServerOptions, 'journal' | 'folder'>, mqtt = {}) {
  const config = { testApi: { enable: true }, connectors: { mqtt } };
  const running = await startServer({ connectors: ['mqtt'], ...store, config });
  onTestFinished(() => running.stop(0));
  const open = RawMqtt.open.bind(RawMqtt, running.address('mqtt').port);
  return { running, api: new AdminApi(running), open, publisher: await open() };
}

async function start(mqtt = {}, journal = new MemoryJournal()) {
  return { journal, ...(await startOn({ journal }, mqtt)) };
}

type Started = Awaited<ReturnType<typeof startOn>>;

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

/** A broker on what a crash would leave now. */
async function afterCrash({ journal }: Awaited<ReturnType<typeof start>>) {
  await journal.flush();
  return start({}, new MemoryJournal({ image: journal.image() }));
}

async function expectNoQueue({ running }: Started): Promise<void> {
  await expect.poll(() => running.broker.queueStats(QUEUE)).toBeUndefined();
}

/** Checks what `a` gets from its session and from the group after a crash behind each journal entry, from `work` until the shared subscription has ended. */
async function expectAfterEachCrash(
  { journal, api }: Awaited<ReturnType<typeof start>>,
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

  it('arrive once if the connection is taken over while the UNSUBSCRIBE is being stored', async () => {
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

  it('keep their subscription if the UNSUBSCRIBE cannot be stored', async () => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    await broker.journal.flush();
    broker.journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk has failed');
    member.send(UNSUBSCRIBE);
    await member.expect({ cmd: 'disconnect' });
    expect(await resume(broker)).toEqual(['0', '1']);
  });

  it("survive a crash while the session's queue is full", async () => {
    const broker = await start({ capabilities: { maxInflight: 2 }, maxQueuedMessages: 2 });
    const { member, ids } = await holdTwo(broker);
    await member.subscribe('own');
    for (const payload of ['a', 'b', 'c', 'd']) await broker.publisher.publish('own', payload);
    await unsubscribe(member);
    member.send({ cmd: 'puback', messageId: ids[0]! });
    await member.expect({ payload: 'a' });
    await member.rest();
    expect((await resume(await afterCrash(broker))).sort()).toEqual(['1', 'a', 'b', 'c', 'd']);
  });

  it.each([
    ['its former member', []],
    ['a new member', [SHARED]],
  ])('reach %s without the backlog, and without what was published later', async (_, filters) => {
    const broker = await start({ capabilities: { maxInflight: 2 } });
    const { member } = await holdTwo(broker);
    await broker.publisher.publish('data', 'backlog');
    await unsubscribe(member);
    expect(await broker.publisher.publish('data', 'later')).toBe(0x10);
    await member.drop();
    const client = await broker.open(filters.length === 0 ? persistent('a') : {});
    expect(await drain(client, broker.publisher, ...filters)).toEqual(['0', '1']);
    await client.disconnect();
    await expectNoQueue(broker);
    expect(await resume(broker)).toEqual([]);
  });

  it('include those of an earlier connection that have not been sent again', async () => {
    const before = await start();
    await holdTwo(before);
    const broker = await afterCrash(before);
    const member = await broker.open(persistent('a', { receiveMaximum: 1 }));
    await member.expect({ payload: '0' });
    await broker.publisher.publish('data', 'backlog');
    await unsubscribe(member);
    expect(await resume(await afterCrash(broker))).toEqual(['0', '1']);
  });

  it('outlast the deletion of a declared subscription through the admin API', async () => {
    const broker = await start({ sharedSubscriptions: [{ name: 'g', filter: 'data' }] });
    const { member } = await holdTwo(broker);
    await unsubscribe(member);
    await broker.api.call('DELETE', 'resources/mqtt-shared-subscription/g%2Fdata');
    expect(await broker.api.names('kind=mqtt-shared-subscription')).toEqual([]);
    const after = await afterCrash(broker);
    expect(await after.publisher.publish('data', 'later')).toBe(0x10);
    expect(await resume(after)).toEqual(['0', '1']);
    await expectNoQueue(after);
  });

  it.each<[string, (broker: Started) => Promise<unknown>]>([
    ['starts clean', ({ open }) => open({ clientId: 'a' })],
    ['expires', ({ api }) => api.call('POST', 'test/clock', { advanceMs: 3_601_000 })],
    ['is deleted', ({ api }) => api.call('DELETE', 'resources/mqtt-session/a')],
    ['is reset', ({ api }) => api.call('POST', 'test/reset', {})],
    ['finds them purged', (broker) => broker.running.broker.purge(QUEUE, ALL).then(() => resume(broker))],
  ])('leave no queue behind when their session %s', async (_, end) => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    await unsubscribe(member);
    await member.drop();
    expect(broker.running.broker.queueStats(QUEUE)).toMatchObject({ ready: 2 });
    await end(broker);
    await expectNoQueue(broker);
  });
});

describe('the unacknowledged messages of a member that has unsubscribed', () => {
  it.each([1, 2] as const)('survive a crash beside a clean member, with QoS %i', async (qos) => {
    const broker = await start();
    const { member } = await holdTwo(broker, qos);
    await (await broker.open()).subscribe(SHARED);
    await unsubscribe(member);
    expect(await resume(await afterCrash(broker))).toEqual(['0', '1']);
  });

  it('survive graceful stops beside a clean member', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const first = await startOn({ folder: folder.path });
    const { member } = await holdTwo(first);
    await (await first.open()).subscribe(SHARED);
    await unsubscribe(member);
    await first.running.stop();
    await (await startOn({ folder: folder.path })).running.stop();
    const last = await startOn({ folder: folder.path });
    expect(await resume(last)).toEqual(['0', '1']);
    await expectNoQueue(last);
  });

  it('come back to it if the member that took them over leaves without acknowledging', async () => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    const other = await broker.open();
    await other.subscribe(SHARED);
    await unsubscribe(member);
    await member.drop();
    await other.receive({ payload: '0' });
    await other.expect({ payload: '1' });
    const back = await broker.open(persistent('a'));
    await other.drop();
    expect(await drain(back, broker.publisher)).toEqual(['1']);
    await expectNoQueue(broker);
  });

  it('are all that it gets of a subscription that goes on', async () => {
    const broker = await start();
    const { member } = await holdTwo(broker);
    const other = await broker.open(persistent('b'));
    await other.subscribe(SHARED);
    await other.disconnect();
    await unsubscribe(member);
    await broker.publisher.publish('data', 'later');
    expect(await resume(broker)).toEqual(['0', '1']);
    expect(await drain(await broker.open(persistent('b')), broker.publisher)).toEqual(['later']);
  });

  it('go from a clean session to a member that joins later', async () => {
    const { open, publisher } = await start();
    const [member, other] = [await open(), await open()];
    await member.subscribe(SHARED);
    await publisher.publish('data', '0');
    await member.expect({ payload: '0' });
    await unsubscribe(member);
    await other.subscribe(SHARED);
    await member.drop();
    await other.receive({ payload: '0' });
  });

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
