import { describe, expect, it, onTestFinished } from 'vitest';
import { MemoryCluster, type MemoryClusterOptions } from '../../../test/support/cluster/memory-cluster.ts';
import type { PartitionStore, RecordChange } from '../../core/ports/partition-state.ts';
import { MOVE_KIND } from './keys.ts';

const KIND = 'test.position';
const OWNERS = ['', 'a', 'a.', 'a/b', 'a%2Fb', 'a0', 'b', 'c', 'd', 'é'];
const POLL = { timeout: 30_000, interval: 5 };
const keyOf = (owner: string, n: number): string => `${owner.replace(/[%/]/g, encodeURIComponent)}/${n}`;
const put = (key: string, value: unknown): RecordChange => ({ do: 'put', kind: KIND, key, value });

async function start(options: MemoryClusterOptions, inCatalog: readonly RecordChange[] = []) {
  const cluster = new MemoryCluster(options);
  onTestFinished(() => cluster.stop());
  const stores = new Map<number, PartitionStore>();
  const { broker, node } = await cluster.join();
  const second = await cluster.join();
  if (inCatalog.length > 0) await broker.change(inCatalog);
  for (const { placement } of [node, second.node])
    onTestFinished(
      placement.state.keep({
        name: 'test',
        kinds: [{ kind: KIND, routedBy: 'prefix' }],
        derive: () => [put('last/0', 'derived')],
        open(store) {
          stores.set(store.partition, store);
          return () => stores.delete(store.partition);
        },
      }),
    );
  const storeOf = (key: string) => stores.get(node.placement.partitionOf({ key }));
  const read = (owner: string, n = 0) => storeOf(owner)?.registry.get(KIND, keyOf(owner, n))?.value;
  const moved = () => expect.poll(() => [stores.size, broker.registry.count(KIND)], POLL).toEqual([3, 0]);
  return { cluster, broker, placement: node.placement, second, stores, storeOf, read, moved };
}

async function migrated() {
  const rig = await start(
    { partitions: 4 },
    OWNERS.flatMap((owner) => Array.from({ length: 100 }, (_, n) => put(keyOf(owner, n), owner))),
  );
  await rig.moved();
  return rig;
}

describe('keyed state', () => {
  it('moves from the catalog to the partitions of its keys', async () => {
    const { read, stores, placement } = await migrated();
    expect(OWNERS.map((owner) => read(owner, 99))).toEqual(OWNERS);
    expect(read('last')).toBe('derived');
    expect([...stores.values()].reduce((sum, { registry }) => sum + registry.count(KIND), 0)).toBe(1001);
    // Stored records are found by these numbers.
    expect(OWNERS.map((key) => placement.partitionOf({ key })).join('')).toMatchInlineSnapshot(
      `"3131131122"`,
    );
  });

  it('follows its partition to the next leader, and refuses the former one', async () => {
    const { second, stores, moved, read } = await migrated();
    const former = stores.get(second.node.own.all()[0]!.number)!;
    await second.stop();
    await moved();
    expect(former.isHeld).toBe(false);
    await expect(former.change([put('a/0', 'late')])).rejects.toMatchObject({ kind: 'unavailable' });
    expect(OWNERS.map((owner) => read(owner))).toEqual(OWNERS);
  });

  it('stays where it is when the number of partitions is raised', async () => {
    const { cluster } = await migrated();
    const { moved, read } = await start({ partitions: 7, journals: cluster.crash() });
    await moved();
    expect(OWNERS.map((owner) => read(owner))).toEqual(OWNERS);
  });

  it('is replaced by that of a catalog which has gone back to before the move', async () => {
    const { broker, moved, read } = await migrated();
    await broker.change([put('a/0', 'restored'), { do: 'remove', kind: MOVE_KIND, key: 'test' }]);
    await moved();
    expect([read('a'), read('b')]).toEqual(['restored', undefined]);
  });
});
