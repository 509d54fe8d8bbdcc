import { describe, expect, it, vi } from 'vitest';
import { Rig, times } from '../../../test/support/cluster/coordinator-rig.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedBucketClient } from '../../../test/support/simulated/bucket.ts';
import { SimulatedSubjects } from '../../../test/support/simulated/subjects.ts';
import { EPOCH_MS, ProcessClock } from '../../../test/support/simulated/time.ts';
import { silentLog } from '../../base/log.ts';
import { openNatsBus } from '../nats/bus.ts';
import { startCoordinator } from '../nats/coordinator.ts';
import { NodeProblems } from '../problems.ts';
import { ALONE_MS, CLOCK_TOLERANCE_MS, ClockGuard } from './clock-guard.ts';
import { MessageClock } from './message-clock.ts';

const HOURS = 7_200_000;
const HEALTHY = { problem: undefined, mayLead: true, expires: true, errorSeconds: 0 };
const WRONG = { ...HEALTHY, problem: 'clock-wrong', mayLead: false };
const NO_MAJORITY = { ...HEALTHY, problem: 'clock-no-majority', expires: false };

class Hosts extends Rig {
  readonly network = new SimulatedSubjects(this.time, randomFrom(1), 4);
  #nodes = 0;

  async node(wallOffsetMs = 0, { expectsPeers = false, leads = false } = {}) {
    const id = `n${this.#nodes++}`;
    const faults = { wallOffsetMs, rate: 1 };
    const clock = new ProcessClock(this.time, faults);
    const guard = new ClockGuard(new MessageClock(clock, clock.monotonicMs));
    const { access } = new SimulatedBucketClient(this.bucket, {
      time: this.time,
      own: clock,
      random: randomFrom(1),
    });
    const shared = { clock, monotonicMs: clock.monotonicMs, log: silentLog };
    const coordinator = await this.finish(
      startCoordinator(access, { ...shared, id, times, about: () => guard.about() }),
    );
    const client = { name: id, clock, isSevered: false };
    const bus = await this.finish(
      openNatsBus({ ...shared, subjects: this.network.connect(client), coordinator, prefix: 'sim' }),
    );
    const problems = new NodeProblems();
    const restart = vi.fn();
    const warn = vi.fn();
    const log = { ...silentLog, warn };
    await this.finish(
      guard.start({ coordinator, bus, problems, expectsPeers, leadsController: () => leads, restart, log }),
    );
    const state = () => ({
      problem: problems.list()[0]?.code,
      mayLead: guard.mayLead,
      expires: guard.clock.expirySuspendedAt === undefined,
      errorSeconds: Math.round(Math.abs(guard.clock.now() - EPOCH_MS - this.time.now) / 1000),
    });
    return { faults, clock, guard, client, restart, warn, state };
  }

  async three() {
    const nodes = [await this.node(0, { leads: true }), await this.node(), await this.node()] as const;
    await this.pass(1_000);
    return nodes;
  }
}

describe.each([HOURS, -HOURS])('a clock that is wrong by %i ms', (offsetMs) => {
  it("leads nothing and uses the majority's time, until it is repaired", async () => {
    const hosts = new Hosts();
    const right = [await hosts.node(), await hosts.node()];
    const wrong = await hosts.node(offsetMs);
    expect(wrong.state()).toEqual(WRONG);
    expect(wrong.guard.about()['clockOffsetMs']).toBeCloseTo(offsetMs, -2);
    await hosts.pass(1_000);
    expect(right.map(({ state }) => state())).toEqual([HEALTHY, HEALTHY]);
    wrong.faults.wallOffsetMs = 0;
    await hosts.pass(1_000);
    expect(wrong.state()).toEqual(HEALTHY);
    expect(wrong.warn).toHaveBeenCalledOnce();
    expect(wrong.restart).not.toHaveBeenCalled();
  });

  it('does not move message time when it jumps, and then gives up the controller', async () => {
    const hosts = new Hosts();
    const [leader] = await hosts.three();
    leader.faults.wallOffsetMs = hosts.bucket.wallOffsetMs = offsetMs;
    expect(leader.state()).toEqual(HEALTHY);
    await hosts.pass(1_000);
    expect(leader.state()).toEqual(WRONG);
    expect(leader.restart).toHaveBeenCalled();
  });

  it('suspends expiry on both of two nodes, whichever side NATS takes', async () => {
    const hosts = new Hosts();
    const right = await hosts.node();
    const wrong = await hosts.node(offsetMs);
    for (const natsMs of [0, offsetMs]) {
      hosts.bucket.wallOffsetMs = natsMs;
      await hosts.pass(1_000);
      expect([right.state(), wrong.state()]).toEqual([NO_MAJORITY, NO_MAJORITY]);
    }
  });

  it('has one vote when its node restarts before the crashed one has left the cluster', async () => {
    const hosts = new Hosts();
    const right = await hosts.node();
    const crashed = await hosts.node(offsetMs);
    await hosts.pass(1_000);
    crashed.clock.end();
    await hosts.node(offsetMs);
    for (let steps = 0; steps < 20; steps++) {
      await hosts.pass(100);
      expect(right.state()).toMatchObject({ mayLead: true, expires: false, errorSeconds: 0 });
    }
  });

  it('expires nothing when it is alone with older nodes, and NATS disagrees', async () => {
    const hosts = new Hosts();
    await hosts.member('older');
    const wrong = await hosts.node(offsetMs);
    expect(wrong.state()).toEqual({ ...NO_MAJORITY, errorSeconds: Math.max(offsetMs / 1000, 0) });
    expect(wrong.guard.clock.doubtMs / HOURS).toBeCloseTo(1);
  });

  it('expires nothing when it starts first after a power cut, with NATS on its host', async () => {
    const hosts = new Hosts();
    for (const { clock } of await hosts.three()) clock.end();
    hosts.bucket.wallOffsetMs = offsetMs;
    const wrong = await hosts.node(offsetMs, { expectsPeers: true });
    await hosts.pass(ALONE_MS / 2);
    expect(wrong.state()).toMatchObject({ mayLead: true, expires: false });
    expect(wrong.guard.clock.now()).toBeGreaterThan(EPOCH_MS);
    const right = [await hosts.node(), await hosts.node()];
    await hosts.pass(1_000);
    expect([wrong, ...right].map(({ state }) => state())).toEqual([WRONG, HEALTHY, HEALTHY]);
    expect(wrong.restart.mock.calls).toHaveLength(offsetMs > 0 ? 1 : 0);
    // Its last checkpoint must not store the leases that it has timed by the guess.
    expect(wrong.guard.clock.doubtMs / HOURS).toBeCloseTo(Math.max(offsetMs, 0) / HOURS);
  });

  it('is not trusted when the majority has gone', async () => {
    const hosts = new Hosts();
    const right = [await hosts.node(), await hosts.node()];
    const wrong = await hosts.node(offsetMs);
    hosts.bucket.wallOffsetMs = offsetMs;
    for (const { clock } of right) clock.end();
    await hosts.pass(ALONE_MS + 5_000);
    expect(wrong.state()).toEqual(NO_MAJORITY);
  });

  it('becomes the time of the cluster when all clocks jump to it', async () => {
    const hosts = new Hosts();
    const nodes = await hosts.three();
    for (const { faults } of nodes) faults.wallOffsetMs = offsetMs;
    await hosts.pass(1_000);
    for (const { state } of nodes) expect(state()).toEqual({ ...HEALTHY, errorSeconds: HOURS / 1000 });
  });
});

describe('a right clock', () => {
  it('may differ by the tolerance', async () => {
    const hosts = new Hosts();
    await hosts.three();
    expect((await hosts.node(CLOCK_TOLERANCE_MS - 100)).state().mayLead).toBe(true);
    expect((await hosts.node(CLOCK_TOLERANCE_MS + 100)).state().mayLead).toBe(false);
  });

  it('is confirmed by NATS when no other node with a clock comes', async () => {
    const hosts = new Hosts();
    await hosts.member('older');
    const node = await hosts.node(0, { expectsPeers: true });
    expect(node.state()).toEqual({ ...HEALTHY, expires: false });
    await hosts.pass(ALONE_MS + 1_000);
    expect(node.state()).toEqual(HEALTHY);
  });

  it.each(['freeze', 'sleep', 'delay'])('raises no alert after a %s', async (fault) => {
    const hosts = new Hosts();
    const nodes = await hosts.three();
    const [first, second] = nodes;
    await hosts.pass(55_000);
    if (fault === 'delay') hosts.network.holdUp(first.client, second.client, 20_000);
    else first.clock.pause();
    await hosts.pass(20_000);
    first.clock.resume(fault === 'sleep');
    await hosts.pass(5_000);
    for (const { state, warn, restart } of nodes)
      expect([state(), warn.mock.calls, restart.mock.calls]).toEqual([HEALTHY, [], []]);
  });
});
