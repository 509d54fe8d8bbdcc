import * as v from 'valibot';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../../../test/support/cluster/memory-cluster.ts';
import { ManualClock } from '../../../base/clock.ts';
import { SeededIds } from '../../../base/ids.ts';
import { silentLog } from '../../../base/log.ts';
import { settings } from '../config.ts';
import { channelOf, TOPIC_KIND } from '../topics/names.ts';
import { Topics } from '../topics/topics.ts';
import { PartitionedCoordinators } from './coordinators.ts';

const CONFIG = v.parse(settings, { connectors: { kafka: { externalSchemaRegistry: {} } } }).connectors.kafka;
const OUTSIDER = { groupId: 'g', memberId: '', instanceId: null, generation: -1, clientId: '', version: 9 };
const POLL = { timeout: 30_000, interval: 5 };

async function start() {
  const cluster = new MemoryCluster({ partitions: 4 });
  onTestFinished(() => cluster.stop());
  const { broker, node } = await cluster.join();
  const { placement } = node;
  const context = { ownBroker: broker, clock: new ManualClock(), ids: new SeededIds(1), log: silentLog };
  const topic = await new Topics(CONFIG, context).create(broker, { name: 'a' });
  const all = new PartitionedCoordinators({ config: CONFIG, context, placement });
  all.start(() => undefined);
  onTestFinished(() => all.stop());
  const { groups, transactions } = all;
  const transactionalId = ['t', 'u', 'v', 'w', 'x', 'y'].find((id) =>
    ['g', 'a'].every((key) => placement.partitionOf({ key }) !== placement.partitionOf({ key: id })),
  )!;
  const producer = {
    transactionalId,
    ...(await transactions.init({ transactionalId, timeoutMs: 900_000, current: null })),
  };
  const commitOf = (offset: number, { name, id } = topic) => ({
    ...OUTSIDER,
    ...producer,
    serial: 1,
    offsets: [{ topic: name, topicId: id, partition: 0, offset, leaderEpoch: -1, metadata: '' }],
  });
  const offset = async (name = 'a') => {
    const [one] = await groups.fetchOffsets({
      groupId: 'g',
      memberId: null,
      memberEpoch: -1,
      partitions: [{ topic: name, partition: 0 }],
      requireStable: true,
    });
    return one!.isUnstable ? 'unstable' : one!.offset;
  };
  const advance = async (ms: number) => {
    await cluster.arrived();
    context.clock.advance(ms);
    await cluster.arrived();
  };
  return { broker, placement, topic, groups, transactions, calls: all, producer, commitOf, offset, advance };
}

it("does not let a replaced coordinator end the producer's next transaction", async () => {
  const { broker, placement, transactions, producer } = await start();
  const { producerId, producerEpoch } = producer;
  const channel = channelOf('a', 0);
  await transactions.addPartitions({ ...producer, topics: [{ topic: 'a', partitions: [0] }] });
  const describeLog = broker.batches.describe.bind(broker.batches);
  // While the coordinator asks where the open records start, its successor ends the transaction, and the producer begins another.
  vi.spyOn(broker.batches, 'describe').mockImplementationOnce(async (request) => {
    const store = placement.state.storeOf(placement.partitionOf({ key: producer.transactionalId }))!;
    vi.spyOn(store, 'isHeld', 'get').mockReturnValue(false);
    const batch = {
      channel,
      body: Buffer.from('next'),
      count: 1,
      maxTime: 0,
      firstSequence: 0,
      clientId: '',
    };
    await broker.batches.append({ ...batch, kind: 'transactional', producerId, producerEpoch });
    return describeLog(request);
  });
  await transactions.end({ ...producer, commits: true }).catch(() => undefined);
  expect((await describeLog({ channel, producerId })).producers).toMatchObject([{ transactionStart: 0 }]);
});

describe('a transaction whose group is in another partition', () => {
  it('keeps the offset unstable while it is open, and yields to a commit that was sent later', async () => {
    const { groups, transactions, producer, commitOf, offset, advance } = await start();
    await transactions.addGroup(commitOf(7));
    await transactions.addOffsets(commitOf(7));
    await groups.commitOffsets(commitOf(3));
    await advance(60_000);
    expect(await offset()).toBe('unstable');
    await transactions.end({ ...producer, commits: true });
    expect(await offset()).toBe(3);
  });

  it('does not undo a later commit when its steps are repeated', async () => {
    const { groups, calls, commitOf, offset } = await start();
    const decided = { ...commitOf(7), ...(await calls.byKey('g', 'announceOffsets', commitOf(7))) };
    await calls.byKey('g', 'settleOffsets', decided);
    expect(await offset()).toBe(7);
    await groups.commitOffsets(commitOf(9));
    await calls.byKey('g', 'announceOffsets', commitOf(7));
    await calls.byKey('g', 'settleOffsets', decided);
    expect(await offset()).toBe(9);
    await groups.delete({ groupId: 'g' });
    await calls.byKey('g', 'settleOffsets', decided);
    expect(await offset()).toBe(-1);
  });

  it('releases the offset if it has been lost or has ended already', async () => {
    const { calls, commitOf, offset, advance } = await start();
    await calls.byKey('g', 'announceOffsets', commitOf(7));
    expect(await offset()).toBe('unstable');
    await advance(5_000);
    await expect.poll(() => offset(), POLL).toBe(-1);
  });
});

describe("a partition's coordinators", () => {
  it('abort the open records of a producer that no partition knows, and no others', async () => {
    const { broker, transactions, producer, advance } = await start();
    const channel = channelOf('a');
    await transactions.addPartitions({ ...producer, topics: [{ topic: 'a', partitions: [0] }] });
    for (const producerId of [producer.producerId, 5])
      await broker.batches.append({
        channel,
        kind: 'transactional',
        producerId,
        producerEpoch: 0,
        firstSequence: 0,
        count: 1,
        maxTime: 0,
        clientId: '',
        body: Buffer.from('x'),
      });
    await advance(5 * 60_000);
    const open = async () =>
      (await broker.batches.describe({ channel })).producers
        .filter((one) => one.transactionStart >= 0)
        .map(({ id }) => id);
    await expect.poll(open, POLL).toEqual([producer.producerId]);
  });

  it('keep an offset of a topic that their node has not heard of yet', async () => {
    const { broker, placement, topic, groups, commitOf, offset, advance } = await start();
    const caughtUp = Promise.withResolvers<undefined>();
    vi.spyOn(placement.state, 'caughtUp').mockReturnValue(caughtUp.promise);
    const value = { ...topic, name: 'new', id: 'new-id' };
    await groups.commitOffsets(commitOf(4, value));
    await advance(0);
    await broker.change([{ do: 'put', kind: TOPIC_KIND, key: 'new', value }]);
    caughtUp.resolve(undefined);
    await advance(0);
    expect(await offset('new')).toBe(4);
  });

  it('let idle groups and transactional ids expire', async () => {
    const { groups, calls, commitOf, advance } = await start();
    await groups.commitOffsets(commitOf(1));
    const count = async () =>
      (await calls.all('counts', undefined)).reduce((sum, one) => sum + one.groups + one.ids, 0);
    expect(await count()).toBe(2);
    await advance(Math.max(CONFIG.offsetsRetentionMs, CONFIG.transactionalIdExpirationMs) + 1);
    await expect.poll(count, POLL).toBe(0);
  });
});
