import type { NatsConnection } from '@nats-io/transport-node';
import { describe, expect, it } from 'vitest';
import { passTime } from '../../../test/support/harness/finish.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import type { Coordinator } from '../contract.ts';
import { aboutOf } from '../partitions/reports.ts';
import { OwnServer } from './own-server.ts';

function rig() {
  const clock = new ManualClock();
  const world = { term: 1, othersTake: 16, state: 'behind' as 'behind' | 'current' | 'unknown' };
  const nc = {
    info: { cluster: 'c' },
    isClosed: () => false,
    protocol: { servers: { getServers: () => [] } },
  };
  const coordinator = {
    self: { id: 'self' },
    get leaseTerm() {
      return { term: world.term };
    },
    members: () => [{ id: 'other', about: aboutOf({ takes: world.othersTake, owns: [], follows: [] }) }],
    announce: () => undefined,
  };
  const server = new OwnServer({
    nc: nc as unknown as NatsConnection,
    coordinator: coordinator as unknown as Coordinator,
    preferred: undefined,
    identity: { name: 'test' },
    streams: ['stream'],
    stateIn: () => Promise.resolve(world.state),
    clock,
    monotonicMs: () => clock.now(),
    log: silentLog,
  });
  const isReadyAfter = async (ms: number): Promise<boolean> => {
    if (!server.isReady) await passTime(clock, ms, 100);
    return server.isReady;
  };
  return { world, isReadyAfter };
}

describe('a node that joins', () => {
  it('takes no partitions until its NATS server has caught up, and waits again only in a new term', async () => {
    const { world, isReadyAfter } = rig();
    expect(await isReadyAfter(60_000)).toBe(false);
    world.state = 'current';
    expect(await isReadyAfter(1_000)).toBe(true);
    world.state = 'behind';
    expect(await isReadyAfter(1_000)).toBe(true);
    world.term++;
    expect(await isReadyAfter(1_000)).toBe(false);
  });

  it('waits for a stream without a leader only as long as an election takes', async () => {
    const { world, isReadyAfter } = rig();
    world.state = 'unknown';
    expect([await isReadyAfter(9_000), await isReadyAfter(2_000)]).toEqual([false, true]);
  });

  it('does not wait when no other node takes partitions', async () => {
    const { world, isReadyAfter } = rig();
    world.othersTake = 0;
    expect(await isReadyAfter(0)).toBe(true);
  });
});
