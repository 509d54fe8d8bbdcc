import { afterEach, describe, expect, it, vi } from 'vitest';
import { MemoryStream } from '../../../test/support/cluster/memory-bus.ts';
import { MemoryCluster, type MemoryNode } from '../../../test/support/cluster/memory-cluster.ts';
import { WatchedJournal } from '../../../test/support/core/watched-journal.ts';
import { nextTurn } from '../../base/turn.ts';
import { channelName } from '../../core/channel-name.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import { RegistryStore } from '../../core/registry/registry-store.ts';
import type { Change } from '../../core/registry/types.ts';
import type { Fact } from './facts.ts';
import { Frame, jsonOf } from './frames.ts';
import { bucketOf } from './version.ts';

const RECORDS = 10_000;
const SLICE = 500;
const queue = channelName('queue');
const alias = channelName('alias');
const put = (key: string, value: unknown = 0): Change => ({ do: 'put', kind: 'k', key, value });

/** A node gives its lease up when it becomes the leader or misses a change, so the buckets of these records differ too. */
const LEASE_BUCKETS = ['n1', 'n2'].map((id) =>
  bucketOf({ of: 'record', kind: 'cluster.ids', key: `lease.${id}.0` }),
);

let cluster: MemoryCluster;
afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.stop();
});

/** The controller's leader, the node that leads next, and a follower. */
async function threeNodes(): Promise<readonly [MemoryNode, MemoryNode, MemoryNode]> {
  cluster = new MemoryCluster({ partitions: 2 });
  const leader = await cluster.join();
  await leader.broker.change(Array.from({ length: RECORDS }, (_, i) => put(`key-${i}`)));
  return [leader, await cluster.join('gateway'), await cluster.join('gateway')];
}

/** Records the frames with catalog entries from now on. */
function watchFrames(
  ignoredBuckets = LEASE_BUCKETS,
): () => { entries: number; mostEntries: number; mostBytes: number } {
  const write = vi.spyOn(MemoryStream.prototype, 'write');
  return () => {
    const frames = write.mock.calls
      .map(([chunk]) => Buffer.from(chunk))
      .filter((chunk) => chunk[0]! <= Frame.lastFacts && chunk.includes('[{"of"'));
    const counts = frames.map((chunk) => (jsonOf(chunk, 1) as Fact[]).length);
    const facts = frames
      .flatMap((chunk) => jsonOf(chunk, 1) as Fact[])
      .filter((fact) => !ignoredBuckets.includes(bucketOf(fact)));
    return {
      // The cluster's own records change with every node that comes or goes.
      entries: facts.filter((fact) => fact.of !== 'record' || fact.kind === 'k').length,
      mostEntries: Math.max(0, ...counts),
      mostBytes: Math.max(0, ...frames.map(({ length }) => length)),
    };
  };
}

/** The most records that one node's catalog has listed, or has stored, in one turn of the job. */
async function busiestTurn(job: () => Promise<unknown>): Promise<number> {
  const counts = new Map<RegistryStore, number>();
  const count = (store: RegistryStore): unknown => counts.set(store, (counts.get(store) ?? 0) + 1);
  const all = Reflect.get(RegistryStore.prototype, 'all');
  const store = Reflect.get(RegistryStore.prototype, 'put');
  vi.spyOn(RegistryStore.prototype, 'all').mockImplementation(function* (this: RegistryStore) {
    for (const entry of all.call(this)) {
      count(this);
      yield entry;
    }
  });
  vi.spyOn(RegistryStore.prototype, 'put').mockImplementation(function (this: RegistryStore, ...given) {
    count(this);
    store.apply(this, given);
  });
  const state = { isDone: false, most: 0 };
  const done = job().finally(() => (state.isDone = true));
  while (!state.isDone) {
    await nextTurn();
    for (const { node } of cluster.nodes)
      state.most = Math.max(state.most, counts.get(node.access.catalog.registry) ?? 0);
    counts.clear();
  }
  await done;
  return state.most;
}

function disconnect({ bus }: MemoryNode): void {
  bus.isIsolated = true;
  bus.cut();
}

async function expectSame(leader: MemoryNode, follower: MemoryNode): Promise<void> {
  follower.bus.isIsolated = false;
  await follower.node.access.caughtUp();
  const [wanted, found] = [leader, follower].map(({ node }) =>
    Array.from(node.access.catalog.facts(), (fact) => JSON.stringify(fact)).sort(),
  );
  expect(found).toEqual(wanted);
}

describe('a catalog follower', { timeout: 60_000 }, () => {
  it('gets no entry from a new leader if it is up to date', async () => {
    const [leader, next, follower] = await threeNodes();
    await leader.broker.change([
      { do: 'create-queue', channel: queue, at: ON_CONTROLLER },
      { do: 'create-log', channel: queue, at: ON_CONTROLLER },
      { do: 'create-queue', channel: channelName('elsewhere') },
      { do: 'remove', kind: 'k', key: 'key-1' },
      put('key-2', { b: 1, 2: '\ud800', a: undefined }),
    ]);
    await leader.broker.change([
      { do: 'update-queue', channel: queue, settings: { maxLength: 5 } },
      { do: 'set-alias', alias, channel: queue },
    ]);
    // This one has reached the same contents without the changes.
    const late = await cluster.join('gateway');
    await leader.stop();
    const sent = watchFrames();
    const busiest = await busiestTurn(() => next.leadController());
    await expectSame(next, follower);
    await expectSame(next, late);
    expect(sent().entries).toBe(0);
    // The first slice may share a turn with the second.
    expect(busiest).toBeLessThanOrEqual(2 * SLICE);
  });

  it('gets the buckets that it missed, and its watchers hear only of the differences', async () => {
    const [leader, next, follower] = await threeNodes();
    await leader.stop();
    disconnect(follower);
    await next.leadController();
    await next.broker.change([put('key-1', 1), put('new'), { do: 'remove', kind: 'k', key: 'key-2' }]);
    const heard: string[] = [];
    follower.broker.registry.watch('k', (key) => heard.push(key));
    const sent = watchFrames();
    await expectSame(next, follower);
    expect(heard.sort()).toEqual(['key-1', 'key-2', 'new']);
    expect(sent().entries).toBe(5);
  });

  it('forgets the queues that vanished with the leader, and gets no record for them', async () => {
    const [leader, next, follower] = await threeNodes();
    await leader.broker.change([
      { do: 'create-queue', channel: queue, at: ON_CONTROLLER, settings: { durable: false } },
    ]);
    await leader.stop();
    const sent = watchFrames();
    await next.leadController();
    await expectSame(next, follower);
    expect(follower.broker.queues('')).toEqual([]);
    expect(sent().entries).toBe(0);
  });

  it.each(['restored', 'lost'])('drops a change that a %s journal has made differently', async (how) => {
    const [leader, next, follower] = await threeNodes();
    const image = cluster.journals.get(CONTROLLER)!.memory.image();
    cluster.journals.set(CONTROLLER, new WatchedJournal(how === 'lost' ? { extentBytes: 4096 } : { image }));
    await leader.broker.change([
      put('new', 'old'),
      { do: 'create-queue', channel: queue, at: ON_CONTROLLER },
      { do: 'set-alias', alias, channel: queue },
    ]);
    await leader.stop();
    disconnect(follower);
    await next.leadController();
    await next.broker.change([put('new', 'new')]);
    await expectSame(next, follower);
    expect(follower.broker.registry.get('k', 'new')).toMatchObject({ value: 'new', version: 1 });
    expect(follower.broker.registry.count('k')).toBe(how === 'lost' ? 1 : RECORDS + 1);
    expect(follower.broker.aliases()).toEqual([]);
  });

  it('gets a full copy in slices', async () => {
    const [leader] = await threeNodes();
    await leader.broker.change(Array.from({ length: 100 }, (_, i) => put(`large-${i}`, 'x'.repeat(10_000))));
    const sent = watchFrames([]);
    expect(await busiestTurn(() => cluster.join('gateway'))).toBeLessThanOrEqual(2 * SLICE);
    expect(sent()).toMatchObject({ entries: RECORDS + 100, mostEntries: SLICE });
    expect(sent().mostBytes).toBeLessThan(256 * 1024 + 11_000);
    await expectSame(leader, cluster.nodes.at(-1)!);
  });

  it('has every change that was confirmed during its copy when it becomes current', async () => {
    const [leader] = await threeNodes();
    const joining = cluster.join('gateway');
    const late = cluster.nodes.at(-1)!;
    let round = 0;
    while (!late.node.access.isCurrent) {
      await leader.broker.change([put('key-0', ++round), { do: 'remove', kind: 'k', key: `key-${round}` }]);
      await nextTurn();
    }
    expect(late.broker.registry.get('k', 'key-0')?.value).toBe(round);
    await expectSame(leader, await joining);
  });
});
