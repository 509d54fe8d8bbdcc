import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BatchService } from '../../../src/core/log/batches/batch-service.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { setGroup, ShareMember } from '../../support/kafka/share-member.ts';
import { batchOf, commit, connected, fetchFrom, produce, wireOf } from './kafka-server.ts';
import { ORDERS, PATIENT, startKafkaKit } from './kit-rig.ts';
import { metricsOf, startServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { KafkaAdminApi } from './admin-support.ts';

const LOCK_MS = 3_600_000;
const DEAD_LETTERS = {
  'errors.deadletterqueue.topic.name': 'dlq.orders',
  'errors.deadletterqueue.copy.record.enable': true,
};
const WAIT = { maxWaitMs: 60_000 };

/** `ann` and `bob` have joined and fetched once. */
async function start(configs: object = {}) {
  const mq = await startKafkaKit({
    maxGroups: 2,
    topics: [
      { name: 'orders' },
      { name: 'dlq.orders', configs: { 'errors.deadletterqueue.group.enable': true } },
    ],
    groups: [
      {
        name: 'workers',
        configs: {
          'share.record.lock.duration.ms': LOCK_MS,
          'share.session.timeout.ms': LOCK_MS,
          ...configs,
        },
      },
    ],
  });
  const wire = await mq.wire();
  const member = async (name: string) => new ShareMember(await mq.wire(`${name}-app`), name).join();
  const ann = await member('ann');
  const bob = await member('bob');
  expect([await ann.fetch(), await bob.fetch()]).toEqual(['', '']);
  const send = (count: number) =>
    produce(wire, 'orders', batchOf(Array.from({ length: count }, (_, i) => `v${i}`)));
  const story = async (offset: number) =>
    (await mq.trace(`orders-0@${offset}`)).events
      .slice(2)
      .map(({ event, reason }) => `${event}: ${reason ?? ''}`);
  return { mq, wire, ann, bob, send, story };
}

async function createDeadLetterTopic(wire: ShareMember['wire'], name: string): Promise<void> {
  const configs = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }];
  await wire.call('CreateTopics', 5, { topics: [{ name, numPartitions: 1, replicationFactor: 1, configs }] });
}

describe('a share group', () => {
  it('shares a partition, and applies all acknowledgements of a request or none', async () => {
    const { ann, bob, send } = await start();
    await send(3);
    await send(3);
    expect(await ann.fetch({ maxRecords: 2 })).toBe('0-2#1');
    expect(ann.values).toEqual(['v0', 'v1', 'v2']);
    expect(await bob.fetch({ maxRecords: 2, shareAcquireMode: 1 })).toBe('3-4#1');
    expect(await ann.ack(0, 3, 'accept')).toBe('INVALID_RECORD_STATE');
    expect(await ann.ack(0, 2 ** 60, 'accept')).toBe('INVALID_REQUEST');
    expect(await ann.ack(0, 2, 'accept', 'release', 'reject')).toBe('NONE');
    expect(await ann.progress()).toEqual({ startOffset: 1, lag: 4 });
    expect(await bob.fetch()).toBe('1-1#2 5-5#1');
    const waiting = ann.fetch({ ...WAIT, maxRecords: 1 });
    await bob.wire.close();
    expect(await waiting).toBe('1-1#3');
  });

  it('reads an added partition from its beginning, although it starts at `latest`', async () => {
    const { mq, wire, ann } = await start();
    await wire.call('CreatePartitions', 3, { topics: [{ name: 'orders', count: 2, assignments: null }] });
    await produce(wire, 'orders', batchOf(['early']), 1);
    await ann.join();
    await expect(mq.waitUntilIdle({ timeoutMs: 0 })).rejects.toThrow('a lag of 1 in partition 1');
    const topics = [{ topicId: ann.topicId, partitions: [{ partitionIndex: 1 }] }];
    expect(await ann.fetch({ topics })).toBe('0-0#1');
  });

  it('starts at the first record that is new enough for `by_duration`, also if that comes later', async () => {
    const { mq, wire, ann } = await start({ 'share.auto.offset.reset': 'by_duration:PT1H' });
    await produce(wire, 'orders', batchOf([{ timestamp: 1 }]));
    expect(await ann.fetch({ maxWaitMs: 0 })).toBe('');
    expect(await ann.progress()).toEqual({ startOffset: -1, lag: -1 });
    await mq.waitUntilIdle(PATIENT);
    await produce(wire, 'orders', batchOf([1, Date.now(), 1].map((timestamp) => ({ timestamp }))));
    await expect(mq.waitUntilIdle({ timeoutMs: 0 })).rejects.toThrow('a lag of 2');
    expect(await ann.fetch(WAIT)).toBe('2-3#1');
  });

  it("reports a session's partition that no longer exists, also to a fetch for no records", async () => {
    const { wire, ann } = await start();
    await wire.call('DeleteTopics', 5, { topicNames: ['orders'] });
    expect(await ann.fetch({ maxRecords: 0 })).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    await createDeadLetterTopic(wire, 'orders');
    expect(await ann.fetch()).toBe('UNKNOWN_TOPIC_ID');
  });

  it('expires locks when the clock moves, unless they are renewed, and traces why a record is archived', async () => {
    const { mq, ann, bob, send, story } = await start({ 'share.delivery.count.limit': 2 });
    await send(2);
    await ann.fetch();
    await mq.advance({ advanceMs: LOCK_MS / 2 });
    expect(await ann.ack(1, 1, 'renew')).toBe('NONE');
    await mq.advance({ advanceMs: LOCK_MS / 2 });
    expect(await bob.fetch()).toBe('0-0#2');
    expect(await mq.reasons('orders-0@0')).toEqual([expect.stringContaining('in-flight: member bob')]);
    expect([await ann.ack(0, 0, 'accept'), await ann.ack(1, 1, 'accept')]).toEqual([
      'INVALID_RECORD_STATE',
      'NONE',
    ]);
    await expect(mq.waitUntilIdle({ timeoutMs: 1 })).rejects.toThrow('group workers has a lag of 1');
    await bob.ack(0, 0, 'release');
    await mq.waitUntilIdle(PATIENT);
    expect(await story(0)).toEqual([
      'delivered: member ann acquired it',
      'lease-expired: member ann held it for longer than share.record.lock.duration.ms',
      'delivered: member bob acquired it',
      'nacked: member bob released it',
      'dropped: it was archived, because it has reached share.delivery.count.limit, and the group has no dead-letter topic',
    ]);
    expect(await mq.reasons('orders-0@1')).toEqual([]);
  });

  it('delivers failing records in ever smaller sets, and stops at its limit of locks', async () => {
    const { mq, ann, send } = await start({ 'share.partition.max.record.locks': 100 });
    await send(100);
    await send(1);
    const fetches = [await ann.fetch(), await ann.fetch()];
    expect(await mq.reasons('orders-0@100')).toEqual([expect.stringContaining('in-flight-limit')]);
    while (fetches.length < 6) {
      await mq.advance({ advanceMs: LOCK_MS });
      fetches.push(await ann.fetch());
    }
    expect(fetches).toEqual(['0-99#1', '', '0-99#2', '0-99#3', '0-49#4', '0-0#5']);
  });

  it('stores dead letters, and says why it cannot', async () => {
    const { mq, wire, ann, send, story } = await start({ ...DEAD_LETTERS, 'share.delivery.count.limit': 2 });
    await send(2);
    await ann.fetch();
    await ann.ack(0, 1, 'release', 'reject');
    await ann.fetch();
    await mq.advance({ advanceMs: LOCK_MS });
    const { values, records } = await fetchFrom(wire, 'dlq.orders', 0);
    expect(values).toEqual(['0:v1', '1:v0']);
    expect(
      records.map(({ headers }) => headers.map(({ value }) => Buffer.from(value!).toString()).join()),
    ).toEqual([
      'orders,0,1,workers,1,Offset rejected by client.',
      'orders,0,0,workers,2,Offset delivery count exceeded the threshold.',
    ]);
    expect((await story(1)).slice(1, 4)).toEqual([
      'nacked: member ann rejected it',
      'dead-lettered: it was archived, because a member rejected it',
      'enqueued: ',
    ]);
    await wire.call('DeleteTopics', 5, { topicNames: ['dlq.orders'] });
    await send(1);
    await ann.fetch();
    await ann.ack(2, 2, 'reject');
    expect((await story(2)).at(-1)).toMatch(/^dropped.*'dlq.orders' does not exist/);
  });

  it("delivers and dead-letters a compressed record, and the kit's waits see both", async () => {
    const { mq, wire, ann, bob } = await start(DEAD_LETTERS);
    await (
      await mq.producer()
    )('good', 'bad');
    await ann.fetch();
    await ann.ack(0, 1, 'accept', 'reject');
    await mq.waitForMessage({ channel: ORDERS, event: 'acked', body: 'good', ...PATIENT });
    await mq.waitForMessage({ channel: ORDERS, event: 'dead-lettered', body: 'bad', ...PATIENT });
    await mq.waitForMessage({ channel: 'kafka.dlq.orders', body: 'bad', ...PATIENT });
    const wait = vi.spyOn(BatchService.prototype, 'wait');
    const waiting = bob.fetch(WAIT);
    await mq.waitForConsumer({ channel: ORDERS, ...PATIENT });
    // A fetch that begins after the deletion gets another error.
    await expect.poll(() => wait).toHaveBeenCalled();
    await wire.call('DeleteTopics', 5, { topicNames: ['orders'] });
    expect(await waiting).toBe('UNKNOWN_TOPIC_ID');
  });

  it('skips aborted records with read_committed, and deleted ones', async () => {
    const { mq, wire, ann, send } = await start({ 'share.isolation.level': 'read_committed' });
    await send(2);
    const transaction = await (await connected(mq.client.producer({ transactionalId: 't' }))).transaction();
    await transaction.send({ topic: 'orders', messages: [{ value: 'aborted' }] });
    await send(1);
    await wire.call('DeleteRecords', 2, { topics: [{ name: 'orders', partitions: [{ offset: 1 }] }] });
    expect(await ann.fetch()).toBe('1-1#1');
    await transaction.abort();
    expect(await ann.fetch(WAIT)).toBe('3-4#1');
  });

  it('keeps the locks of a full window whose records are deleted', async () => {
    const { wire, ann, bob, send } = await start({
      ...DEAD_LETTERS,
      'share.partition.max.record.locks': 100,
    });
    await send(100);
    await send(2);
    await ann.fetch();
    await wire.call('DeleteRecords', 2, { topics: [{ name: 'orders', partitions: [{ offset: 101 }] }] });
    expect(await bob.fetch()).toBe('');
    await ann.ack(0, 0, 'reject');
    expect((await fetchFrom(wire, 'dlq.orders', 0)).values).toEqual(['0:null']);
    expect(await bob.fetch()).toBe('101-101#1');
  });

  it.each(['read_uncommitted', 'read_committed'])(
    'is not idle while a member holds a deleted record, with %s',
    async (level) => {
      const { mq, wire, ann, send } = await start({ 'share.isolation.level': level });
      await send(2);
      await ann.fetch();
      await wire.call('DeleteRecords', 2, { topics: [{ name: 'orders', partitions: [{ offset: 2 }] }] });
      await expect(mq.waitUntilIdle({ timeoutMs: 0 })).rejects.toThrow('a lag of 2');
      await ann.ack(0, 1, 'reject', 'release');
      await mq.waitUntilIdle(PATIENT);
      expect(await ann.progress()).toEqual({ startOffset: 1, lag: 0 });
    },
  );

  it('shows the original body in the trace of a dead letter that is a tombstone', async () => {
    const { mq, ann, send } = await start({ 'errors.deadletterqueue.topic.name': 'dlq.orders' });
    await send(1);
    await ann.fetch();
    await ann.ack(0, 0, 'reject');
    await mq.waitForMessage({ channel: 'kafka.dlq.orders', ...PATIENT });
    expect(await mq.trace({ problems: true })).toMatchObject({ messages: [{ preview: { text: 'v0' } }] });
  });

  it('keeps its undeclared dead-letter topic through a reset while it has members', async () => {
    const { mq, wire, ann, bob, send } = await start({ 'errors.deadletterqueue.topic.name': 'dlq.new' });
    await createDeadLetterTopic(wire, 'dlq.new');
    await mq.reset({});
    await send(1);
    await ann.fetch();
    await ann.ack(0, 0, 'reject');
    expect(await mq.steps('orders-0@0')).toContain('dead-lettered');
    for (const member of [ann, bob]) await member.leave();
    await mq.reset({});
    expect((await fetchFrom(wire, 'dlq.new', 0)).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  });

  it('can be rewound and deleted only without members, and leaves no offsets', async () => {
    const { mq, wire, ann, bob, send } = await start();
    const topics = [{ topicName: 'orders', partitions: [{ startOffset: 1 }] }];
    const rewind = async () =>
      (await wire.call('AlterShareGroupOffsets', 0, { ...ann.name, topics })).errorCode;
    await send(3);
    await ann.fetch();
    expect(await rewind()).toBe(ErrorCode.NON_EMPTY_GROUP);
    await bob.leave();
    for (const remove of [
      () => wire.call('DeleteShareGroupOffsets', 0, { ...ann.name, topics }),
      () => wire.call('DeleteGroups', 2, { groupsNames: ['workers'] }),
      () => mq.reset({}),
    ]) {
      await ann.leave();
      expect(await rewind()).toBe(0);
      expect(await (await ann.join()).fetch()).toBe('1-2#1');
      await ann.leave();
      await remove();
      expect(await ann.fetch()).toBe('UNKNOWN_TOPIC_OR_PARTITION');
      expect(await ann.progress()).toEqual({ startOffset: -1, lag: -1 });
    }
    expect((await wire.call('ListGroups', 5, {})).groups).toEqual([]);
  });

  it('carries on after a reset, and takes injected faults', async () => {
    const { mq, ann, send } = await start();
    await send(2);
    await ann.fetch();
    await mq.reset({});
    await mq.waitUntilIdle(PATIENT);
    expect(await ann.ack(0, 1, 'release')).toBe('NONE');
    await send(1);
    for (const operation of ['receive', 'ack'] as const)
      await mq.addFault({ channel: ORDERS, kind: 'error', operation, count: 1 });
    expect([await ann.fetch(), await ann.fetch()]).toEqual(['NOT_LEADER_OR_FOLLOWER', '2-2#1']);
    expect([await ann.ack(2, 2, 'accept'), await ann.ack(2, 2, 'accept')]).toEqual([
      'NOT_LEADER_OR_FOLLOWER',
      'NONE',
    ]);
  });

  it('refuses wrong settings, another type of group, and whatever exceeds a limit', async () => {
    const { wire, ann } = await start();
    for (const [name, value] of Object.entries({
      'share.delivery.count.limit': '26',
      'share.auto.offset.reset': 'by_duration:P',
      'share.heartbeat.interval.ms': '45000',
      'retention.ms': '1',
    }))
      expect(await setGroup(wire, 'other', { [name]: value }), name).toBe('INVALID_CONFIG');
    const limit = (groupId: string, value: string | null) =>
      setGroup(wire, groupId, { 'share.delivery.count.limit': value });
    expect([await limit('a', '3'), await limit('b', '3')]).toEqual(['NONE', 'POLICY_VIOLATION']);
    expect([await limit('a', null), await limit('b', '3')]).toEqual(['NONE', 'NONE']);
    const join = async (groupId: string, memberId: string) =>
      (await wire.call('ShareGroupHeartbeat', 1, { groupId, memberId, subscribedTopicNames: ['orders'] }))
        .errorCode;
    await commit(wire, 'billing', 'orders', [0]);
    expect(await join('billing', 'm')).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
    const joins = await Promise.all(Array.from({ length: 199 }, (_, i) => join('workers', `m${i}`)));
    expect(joins.slice(-2)).toEqual([0, ErrorCode.GROUP_MAX_SIZE_REACHED]);
    const sessions = await Promise.all(
      Array.from({ length: 101 }, (_, i) => new ShareMember(wire, `m${i}`).fetch({ topics: [] })),
    );
    expect(sessions.slice(-2)).toEqual(['', 'SHARE_SESSION_LIMIT_REACHED']);
    const partitions = Array.from({ length: 30_001 }, (_, partitionIndex) => ({
      partitionIndex,
      partitionMaxBytes: 0,
      acknowledgementBatches: [],
    }));
    expect(await ann.fetch({ topics: [{ topicId: ann.topicId, partitions }] })).toBe(
      'SHARE_SESSION_LIMIT_REACHED',
    );
    expect(await ann.fetch()).toBe('SHARE_SESSION_NOT_FOUND');
  });
});

it('counts dead letters from 0, and keeps the total when their source is deleted', async () => {
  const server = await startServer({ connectors: ['kafka'], alone: true });
  onTestFinished(() => server.stop());
  const wire = await wireOf(server);
  const ann = new ShareMember(wire, 'ann');
  const counts = async () =>
    (await metricsOf(server)).match(
      /(?<=(message_events_total\{event="dead_lettered|dead_letters_total\{queue="kafka.orders)"\} )\d+/g,
    );
  await new KafkaAdminApi(server).topic('orders');
  await createDeadLetterTopic(wire, 'dlq.orders');
  await setGroup(wire, 'workers', { 'errors.deadletterqueue.topic.name': 'dlq.orders' });
  await (await ann.join()).fetch();
  expect(await counts()).toEqual(['0', '0']);
  await produce(wire, 'orders', batchOf(['a', 'b']));
  await ann.fetch();
  await ann.ack(0, 1, 'reject');
  expect(await counts()).toEqual(['2', '2']);
  await wire.call('DeleteTopics', 5, { topicNames: ['orders'] });
  expect(await counts()).toEqual(['2']);
});

it('raises the store format at the first join, continues after a restart, and is a resource', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const open = async () => {
    const server = await startServer({ connectors: ['kafka'], folder: folder.path, alone: true });
    onTestFinished(() => server.stop());
    return { server, api: new KafkaAdminApi(server), ann: new ShareMember(await wireOf(server), 'ann') };
  };
  const before = await open();
  await before.api.topic('orders');
  await produce(
    before.ann.wire,
    'orders',
    batchOf([0, 1, 1, 1].map((isNew) => ({ timestamp: isNew * Date.now() }))),
  );
  await setGroup(before.ann.wire, 'workers', {
    'share.auto.offset.reset': 'by_duration:P1DT1H',
    'share.record.lock.duration.ms': String(LOCK_MS),
  });
  await before.ann.progress();
  expect(await (await before.ann.join()).fetch()).toBe('1-3#1');
  await before.ann.ack(1, 2, 'release', 'accept');
  await before.server.stop();

  const { server, api, ann } = await open();
  expect(await (await ann.join()).fetch()).toBe('1-1#2 3-3#1');
  expect(await api.detail('group', 'workers')).toMatchObject({
    type: 'Kafka share group',
    stats: { lag: 2 },
    locks: [{ member: 'ann', first: 1, deliveries: 2 }, { first: 3 }],
  });
  expect((await api.detail('topic', 'orders')).readers).toMatchObject([{ name: 'workers', lag: 2 }]);
  expect(await metricsOf(server)).toContain('polymq_kafka_group_lag{group="workers"} 2\n');
  await ann.leave();
  await api.reset('workers', { shift: -1 });
  expect(await ann.progress()).toEqual({ startOffset: 0, lag: 4 });
});
