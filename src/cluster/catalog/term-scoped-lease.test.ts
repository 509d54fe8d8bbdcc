import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster, type MemoryNode } from '../../../test/support/cluster/memory-cluster.ts';
import type { Coordinator } from '../contract.ts';
import { withFeatures } from '../features.ts';
import { NotHere } from '../partitions/partition.ts';
import { Links } from '../remote/links.ts';
import { TermScopedLease } from './term-scoped-lease.ts';

const PATIENTLY = { timeout: 20_000 };
const PUT = [{ do: 'put', kind: 'k', key: 'x', value: 1 }] as const;

it('a term-scoped lease returns with a node lease that was in doubt, but not in a later term', () => {
  const coordinator = { hasLease: true, leaseTerm: { id: 'a', term: 1, revision: 1 }, announce: vi.fn() };
  const lease = new TermScopedLease(coordinator as unknown as Coordinator);
  const { serial } = lease.request()!;
  lease.granted(serial);
  coordinator.hasLease = false;
  expect(lease.holds).toBe(false);
  coordinator.hasLease = true;
  expect(lease.holds).toBe(true);
  coordinator.leaseTerm = { id: 'a', term: 2, revision: 2 };
  expect(lease.holds).toBe(false);
  lease.request();
  lease.granted(serial);
  expect(lease.holds).toBe(false);
});

describe('a change of the catalog', { timeout: 60_000 }, () => {
  let cluster: MemoryCluster;
  afterEach(() => cluster.stop());

  async function threeNodes(): Promise<readonly [MemoryNode, MemoryNode, MemoryNode]> {
    cluster = new MemoryCluster({ partitions: 3 });
    const nodes = [await cluster.join(), await cluster.join(), await cluster.join('gateway')] as const;
    await cluster.arrived();
    return nodes;
  }

  it('waits for a node whose lease the new leader knows only from the journal', async () => {
    const [first, next, gateway] = await threeNodes();
    gateway.bus.isIsolated = true;
    gateway.announce = () => withFeatures({});
    await first.stop();
    await next.leadController();
    expect(gateway.node.access.isCurrent).toBe(true);

    const confirmed = vi.fn();
    const changing = next.broker.change(PUT).then(confirmed);
    await expect.poll(() => gateway.node.access.isCurrent, PATIENTLY).toBe(false);
    expect(confirmed).not.toHaveBeenCalled();
    gateway.announce = withFeatures;
    await changing;

    gateway.bus.isIsolated = false;
    await expect.poll(() => gateway.node.access.isCurrent, PATIENTLY).toBe(true);
    expect(gateway.broker.registry.get('k', 'x')?.value).toBe(1);
  });

  it('reaches a node whose stream has broken unnoticed as soon as its lease is revoked', async () => {
    const [first, , gateway] = await threeNodes();
    gateway.bus.breakSilently();
    await first.broker.change(PUT);
    await expect.poll(() => gateway.node.access.isCurrent, PATIENTLY).toBe(true);
    expect(gateway.broker.registry.get('k', 'x')?.value).toBe(1);
  });

  it('for the lease of a new node passes a memory alarm that refuses other records', async () => {
    cluster = new MemoryCluster({ partitions: 2, limitsOf: () => ({ memoryBytesMax: 1 }) });
    const { broker } = await cluster.join();
    await broker.change([{ ...PUT[0], key: 'large', value: 'x'.repeat(100_000) }]);
    await expect(broker.change(PUT)).rejects.toThrow(/memory/);
    expect((await cluster.join('gateway')).node.access.isCurrent).toBe(true);
  });

  it('is repeated when a former leader refuses it without effect', async () => {
    const [, , gateway] = await threeNodes();
    const call = vi.spyOn(Links.prototype, 'call').mockRejectedValueOnce(new NotHere());
    onTestFinished(() => call.mockRestore());
    expect(await gateway.broker.change(PUT)).toEqual([1]);
  });
});
