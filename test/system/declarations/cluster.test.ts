import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { MARK_KIND } from '../../../src/ops/declarations/marks.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { nameOfCluster, removeCluster } from '../../support/cluster/test-cluster.ts';
import { applyAsPlanned, expectDeclared, expectPruned, referenceOf, seeds } from './checks.ts';
import { filesOf } from './generate/files.ts';
import { expectNoLoss, withLedger } from './ledger.ts';
import { settingsFor, Site, useHook } from './rig.ts';

const PATIENTLY = { timeout: 120_000 };
const NOT_APPLIED = 'declarations-not-applied node';
const hook = useHook();
let nats: NatsServers;
let clusters = 0;

/** Returns a function that makes a node. The first that starts leads. The leases are long, so that a slow machine moves no partition. */
function newCluster(partitions: number): () => Site {
  const id = `declarations-${++clusters}`;
  onTestFinished(() => removeCluster(id, nats.url));
  return () =>
    new Site({
      ...settingsFor(hook()),
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_NAME: nameOfCluster(id),
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: String(partitions),
      NATS_LEASE_MS: '20000',
    });
}

/** A node's own file is written just before it starts. */
async function startWith(node: Site, file: object): Promise<Site> {
  node.write(file);
  return node.start(true);
}

const topics = (...names: readonly string[]) => ({ connectors: { aws: { topics: names } } });

async function stateOf(node: Site): Promise<[topics: string[], problems: string[]]> {
  const { resources } = await node.call<{ resources: { name: string }[] }>('resources?kind=sns-topic');
  return [resources.map(({ name }) => name), await node.differences()];
}

const expectState = (node: Site, names: readonly string[], problems: readonly string[] = []) =>
  expect.poll(() => stateOf(node), PATIENTLY).toEqual([names, problems]);

async function leads(node: Site): Promise<boolean> {
  return (await node.call<{ leaseLeftMs?: number }>('cluster')).leaseLeftMs !== undefined;
}

describe.skipIf(natsMissing !== undefined)('declarations in a cluster', { timeout: 600_000 }, () => {
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  describe.each([1, 3])('with %i partition(s)', (partitions) => {
    it('come from a follower that starts or reloads with a newer file, and go back when every node has the older again', async () => {
      const newNode = newCluster(partitions);
      const leader = await startWith(newNode(), topics('a'));
      const follower = await startWith(newNode(), topics('b'));
      await expectState(leader, ['b'], [NOT_APPLIED]);
      follower.reload(topics('c'));
      await expectState(leader, ['c'], [NOT_APPLIED]);
      leader.reload(topics('c'));
      await expectState(follower, ['c']);

      follower.reload(topics('a'));
      await expectState(leader, ['c'], [NOT_APPLIED]);
      leader.reload(topics('a'));
      await expectState(follower, ['a']);
      expect([await leads(leader), await leads(follower)]).toEqual([true, false]);
    });

    it('are not undone by a node with the older file that takes over or restarts', async () => {
      const newNode = newCluster(partitions);
      const leader = await startWith(newNode(), topics('a'));
      const old = await startWith(newNode(), topics('a'));
      leader.reload(topics('b'));
      await expectState(leader, ['b']);
      // The problem shows that the leader has judged the node's file.
      await old.start(true);
      await expectState(leader, ['b'], [NOT_APPLIED]);
      await leader.stop();
      await expect.poll(() => leads(old), PATIENTLY).toBe(true);
      await expectState(old, ['b'], [NOT_APPLIED]);
      await old.start(true);
      await expectState(old, ['b'], [NOT_APPLIED]);
    });
  });

  it.each(seeds(1_000, 10).map((one) => ({ ...one, partitions: one.seed % 2 === 0 ? 3 : 1 })))(
    'are applied through a follower under traffic, and finished after a failover, with $partitions partition(s) (seed $seed)',
    async ({ seed, partitions }) => {
      const [a, b] = withLedger(seed, filesOf(seed, hook()));
      const [c] = filesOf(seed + 1_000_000, hook());
      const newNode = newCluster(partitions);
      const leader = await newNode().start();
      const follower = await newNode().start();
      await applyAsPlanned(follower, a);
      await expectNoLoss(follower, () => follower.run('apply', b));
      await expectDeclared(leader, b, await referenceOf(b, hook()));

      const { registry } = leader.running.broker;
      const marks = (): string => JSON.stringify(registry.list(MARK_KIND));
      const before = marks();
      const interrupted = follower.cli(
        'apply',
        follower.write(c, 'next.json'),
        '--name',
        'shop.json',
        '--prune',
      );
      await expect.poll(() => marks() !== before, { ...PATIENTLY, interval: 5 }).toBe(true);
      await leader.stop();
      await interrupted;
      await expect
        .poll(async () => (await leads(follower)) && follower.differences(), PATIENTLY)
        .toBeTruthy();
      await expectPruned(follower, c, await referenceOf(c, hook()));
    },
  );
});
