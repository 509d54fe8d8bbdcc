import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  LEASE_CALLS,
  LEASE_MS,
  type Held,
  type LeaseCall,
} from '../../../test/support/cluster/lease-calls.ts';
import { MemoryCluster, type MemoryNode } from '../../../test/support/cluster/memory-cluster.ts';
import { batchOf, createBatchLog } from '../../../test/support/core/batches.ts';
import { createWindow, lease, RULES, sharingFormat } from '../../../test/support/core/windows.ts';
import { runClockFast } from '../../../test/support/harness/turns.ts';
import { ManualClock } from '../../base/clock.ts';
import { channelName, type ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { LeaseToken } from '../../core/queue-types.ts';

const PATIENTLY = { timeout: 15_000, interval: 5 };
const ACK = { kind: 'ack' } as const;
const TIMED = { kind: 'lease', leaseMs: LEASE_MS } as const;
const GROUPED = { subChannels: 'ordered', subChannelMarks: ['/'] } as const;

/** The leader has partition 1, and with it all channels. Leases are on `clock`, which only the test moves. */
async function start() {
  const clock = new ManualClock();
  const clusterClock = new ManualClock();
  const running = runClockFast(clusterClock, { stepMs: 2, everyMs: 1 });
  const cluster = new MemoryCluster({
    partitions: 2,
    clock,
    isClockManual: false,
    clusterClock,
    waitMs: 120_000,
  });
  onTestFinished(() => cluster.stop().finally(() => clearInterval(running)));
  const successor = await cluster.join('starting');
  const leader = await cluster.join();
  const gateway = await cluster.join('gateway');
  const other = await cluster.join('gateway');
  const { broker } = gateway;
  await createWindow(broker);
  for (const one of cluster.nodes)
    one.broker.registerTranslator(
      'commas',
      sharingFormat({ ...RULES, leaseMs: LEASE_MS, hasDeadLetters: false }),
    );
  const takeOver = async () => {
    successor.node.takePartitions();
    await vi.waitUntil(() => successor.node.own.get(1)?.isTakingOver === false, PATIENTLY);
  };
  /** Each begins a pause, and returns the function that ends it. */
  const pauses = {
    none: async () => async () => undefined,
    'a crash': async () => (leader.crash(), takeOver),
    'a stop': async () => (await leader.stop(), takeOver),
    'a node lease in doubt': async () => {
      const held = vi.spyOn(leader.node.own.get(1)!.leadership, 'held', 'get').mockReturnValue(false);
      return async () => held.mockRestore();
    },
    'a broken link': async () => {
      const open = [gateway, other].map(({ bus }) => {
        const real = bus.open.bind(bus);
        return vi
          .spyOn(bus, 'open')
          .mockImplementation((to, service) =>
            to.id === leader.id
              ? Promise.reject(new BrokerError('unavailable', 'No route'))
              : real(to, service),
          );
      });
      leader.bus.cut();
      return async () => open.forEach((one) => one.mockRestore());
    },
  };
  /** Moves the leases' clock, and lets what follows from it happen, as far as it can. */
  const pass = async (ms: number) => {
    await cluster.arrived();
    clock.advance(ms);
    await cluster.arrived();
  };
  return { cluster, clock, clusterClock, successor, leader, gateway, other, pauses, pass };
}

type World = Awaited<ReturnType<typeof start>>;
type Pause = keyof World['pauses'];

async function hold({ broker, id }: MemoryNode, name: string, on: LeaseCall['on'][number]): Promise<Held> {
  const [channel, target] = [channelName(name), channelName(`${name}-target`)];
  const window = { channel, window: 'workers' };
  if (on === 'window') {
    await createBatchLog(broker, channel);
    await broker.batches.setWindow({ ...window, start: 0 });
    await broker.batches.append(batchOf('a', { channel }));
    await lease(broker.batches, 'member', { ...window, node: id });
    return { window } as Held;
  }
  await broker.change([
    { do: 'create-queue', channel, settings: on === 'lock' ? GROUPED : {} },
    { do: 'create-queue', channel: target },
  ]);
  await broker.send(
    [{ channel: on === 'lock' ? channelName(`${name}/g`) : channel, body: Buffer.from('a') }],
    { form: 'send' },
  );
  const lock =
    on === 'lock' ? await broker.groupLocks.acquire({ channel, lockMs: LEASE_MS, waitMs: 0 }) : undefined;
  const [token] = await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: TIMED, lock });
  return { token, lock, target } as Held;
}

async function stateOf(broker: OwnBroker, name: string, { window, target }: Partial<Held>): Promise<string> {
  if (window !== undefined) {
    const { start, runs } = (await broker.batches.describeWindow({ ...window, withRuns: true }))!;
    return `start ${start}, ${runs.map(({ state }) => state).join()}`;
  }
  await broker.refresh([name as ChannelName, target!]);
  const { ready, inFlight, delayed } = broker.queueStats(name as ChannelName)!;
  return `${ready} ready, ${inFlight} in flight, ${delayed} delayed, ${broker.queueStats(target!)!.ready} copied`;
}

/** Makes every call once just before its lease ends, and once just after. Returns the answers, and the states afterwards. */
async function makeCalls(pause: Pause, kinds: LeaseCall['on']) {
  const world = await start();
  const { gateway, other, pass } = world;
  const cases = [];
  for (const [title, call] of LEASE_CALLS)
    for (const on of call.on.filter((one) => kinds.includes(one)))
      for (const when of ['in time', 'late'] as const) {
        const name = `c${cases.length}`;
        // A message may be settled through any node. A lock belongs to its acquirer's node.
        const { broker } = on === 'lock' ? gateway : other;
        const held = await hold(gateway, name, on);
        cases.push({
          title: `${title} on a ${on}, ${when}`,
          when,
          name,
          held,
          make: () => call.make(broker, held),
        });
      }
  await gateway.node.broker.holdings.confirm(1);
  await pass(LEASE_MS - 1_000);
  const end = await world.pauses[pause]();
  const answers = new Map<string, Promise<boolean | undefined>>();
  for (const one of cases) if (one.when === 'in time') answers.set(one.title, one.make());
  await pass(2_000);
  if (pause === 'none')
    for (const { when, name, held } of cases)
      if (when === 'late')
        await expect.poll(() => stateOf(other.broker, name, held), PATIENTLY).toMatch(/1 ready|, ready/);
  for (const one of cases) if (one.when === 'late') answers.set(one.title, one.make());
  await pass(1_000);
  await end();
  await Promise.all(answers.values());
  const read = async () => {
    await pass(10);
    const seen: Record<string, string> = {};
    for (const { title, name, held } of cases)
      seen[title] = `${await answers.get(title)}: ${await stateOf(other.broker, name, held)}`;
    return seen;
  };
  return { read };
}

describe('a call on a lease', () => {
  const ALL = ['message', 'lock', 'window'] as const;

  it('is accepted before the lease ends, and refused afterwards', async () => {
    const seen = Object.entries(await (await makeCalls('none', ALL)).read());
    const isWrong = ([title, state]: [string, string]) => state.startsWith(String(title.endsWith('late')));
    expect(seen.filter(isWrong)).toEqual([]);
    const late = seen.filter(([title]) => title.endsWith('late'));
    expect(late.filter(([, state]) => !/: 1 ready, 0 in flight|: start 0, ready/.test(state))).toEqual([]);
  });

  it.each([
    // A new leader starts the leases of a window again, so they do not end when the others do.
    ['a crash', ['message', 'lock']],
    ['a stop', ['message', 'lock']],
    ['a node lease in doubt', ALL],
    ['a broken link', ALL],
  ] as const)('is accepted if its lease ends during %s', async (pause, kinds) => {
    const prompt = await (await makeCalls('none', kinds)).read();
    // The pause may have made a client late, and nobody else has had its message.
    const expected = Object.fromEntries(
      Object.keys(prompt).map((title) => [title, prompt[title.replace(/late$/, 'in time')]]),
    );
    const { read } = await makeCalls(pause, kinds);
    await expect.poll(read, PATIENTLY).toEqual(expected);
  });
});

it('accepts an acknowledgement after the deadline while an extension waits on another node', async () => {
  const { gateway, leader, other, pass } = await start();
  const { token } = await hold(gateway, 'jobs', 'message');
  await pass(LEASE_MS - 1_000);
  const waited = Promise.withResolvers<undefined>();
  const extension = gateway.node.placement.leaseCalls.run(token.channel, async () => {
    await waited.promise;
    await gateway.broker.settle({ tokens: [token], settlement: { kind: 'extend', leaseMs: LEASE_MS } });
  });
  await pass(2_000);
  expect(await other.broker.settle({ tokens: [token], settlement: ACK })).toEqual({ refused: [] });
  waited.resolve(undefined);
  await extension;
  expect(leader.node.own.get(1)!.broker.queueStats(token.channel)).toMatchObject({ ready: 0, inFlight: 0 });
});

describe('a settlement through another node than the one that has delivered its message', () => {
  const channel = channelName('jobs');

  /** The claim of the delivering node comes after the settlement, and the journal lacks all that followed `stall`. */
  async function settleBeforeClaim(world: World, token: LeaseToken) {
    const { cluster, leader, successor, gateway, other } = world;
    leader.crash();
    gateway.bus.isIsolated = true;
    const settled = other.broker.settle({ tokens: [token], settlement: ACK });
    successor.node.takePartitions();
    await vi.waitUntil(() => successor.node.own.get(1) !== undefined, PATIENTLY);
    const arrived = vi.spyOn(successor.node.own.get(1)!, 'settle');
    await vi.waitUntil(() => arrived.mock.calls.length > 0, PATIENTLY);
    await cluster.arrived();
    gateway.bus.isIsolated = false;
    expect(await settled).toEqual({ refused: [] });
    await other.broker.refresh([channel]);
    expect(other.broker.queueStats(channel)).toMatchObject({ ready: 0, inFlight: 0 });
  }

  const stall = ({ cluster }: World) => (cluster.journals.get(1)!.faults.holdCommits = true);

  it('waits for the claim of a delivery that the journal lacks', async () => {
    const world = await start();
    const { broker } = world.gateway;
    await broker.change([{ do: 'create-queue', channel }]);
    await broker.send([{ channel, body: Buffer.from('a') }], { form: 'send' });
    stall(world);
    const [token] = await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: TIMED });
    await settleBeforeClaim(world, token!);
  });

  it('waits for the claim of an extension that the journal lacks', async () => {
    const world = await start();
    const { token } = await hold(world.gateway, channel, 'message');
    await world.gateway.node.broker.holdings.confirm(1);
    stall(world);
    await world.gateway.broker.settle({
      tokens: [token],
      settlement: { kind: 'extend', leaseMs: 3 * LEASE_MS },
    });
    await world.pass(2 * LEASE_MS);
    await settleBeforeClaim(world, token);
  });
});

describe('an acquire of a locked group', () => {
  const channel = channelName('jobs');
  const request = { channel, group: channelName('jobs/g'), lockMs: LEASE_MS, waitMs: 0 };

  /** The holder's node has a call on the lock that it has yet to pass on. It makes `call` when the leader has met the acquire. */
  async function acquireBefore(world: World, call: () => Promise<unknown>, signal?: AbortSignal) {
    const { cluster, gateway, leader, other } = world;
    const passedOn = Promise.withResolvers<undefined>();
    void gateway.node.placement.leaseCalls.run(channel, () => passedOn.promise.then(call));
    const arrived = vi.spyOn(leader.node.own.get(1)!.broker.groupLocks, 'acquire');
    const acquired = other.broker.groupLocks.acquire({ ...request, signal });
    await vi.waitUntil(() => arrived.mock.calls.length > 0, PATIENTLY);
    await cluster.arrived();
    return { acquired, passOn: () => passedOn.resolve(undefined) };
  }

  it.each(['none', 'a crash', 'a stop', 'a node lease in doubt', 'a broken link'] as const)(
    'succeeds if the release has reached another node (pause: %s)',
    async (pause) => {
      const world = await start();
      const { lock } = await hold(world.gateway, channel, 'lock');
      const { acquired, passOn } = await acquireBefore(world, () =>
        world.gateway.broker.groupLocks.release(lock),
      );
      const end = await world.pauses[pause]();
      passOn();
      await end();
      expect(await acquired).toMatchObject({ group: request.group });
    },
  );

  it('succeeds if the lock is due, and has lasted only for a call on another lease', async () => {
    const world = await start();
    const { gateway, pass } = world;
    const { token } = await hold(gateway, channel, 'lock');
    await gateway.broker.settle({ tokens: [token], settlement: ACK });
    const answered = Promise.withResolvers<undefined>();
    void gateway.node.placement.leaseCalls.run(channel, () => answered.promise);
    await pass(LEASE_MS);
    const { acquired, passOn } = await acquireBefore(world, async () => answered.resolve(undefined));
    passOn();
    expect(await acquired).toMatchObject({ group: request.group });
  });

  it('is refused if the lock is renewed', async () => {
    const world = await start();
    const { lock } = await hold(world.gateway, channel, 'lock');
    const { acquired, passOn } = await acquireBefore(world, () =>
      world.gateway.broker.groupLocks.renew(lock, LEASE_MS),
    );
    await world.pass(LEASE_MS);
    passOn();
    expect(await acquired).toBeUndefined();
  });

  it('stops waiting when it is aborted, and leaves no lock', async () => {
    const world = await start();
    const { gateway } = world;
    const { lock } = await hold(gateway, channel, 'lock');
    const left = new AbortController();
    const { acquired, passOn } = await acquireBefore(
      world,
      () => gateway.broker.groupLocks.release(lock),
      left.signal,
    );
    left.abort();
    expect(await acquired).toBeUndefined();
    passOn();
    expect(await gateway.broker.groupLocks.acquire(request)).toBeDefined();
  });
});

describe('a lease that is due', () => {
  const channel = channelName('jobs');
  const readyAt = ({ node }: MemoryNode) => node.own.get(1)!.broker.queueStats(channel)!.ready;

  it('waits for a call that a connector has yet to pass on, and for no call on another partition', async () => {
    const { gateway, leader, other, pass } = await start();
    await hold(gateway, channel, 'message');
    const elsewhere = channelName('elsewhere');
    await other.broker.change([{ do: 'create-queue', channel: elsewhere, at: 'home' }]);
    const { leaseCalls } = other.node.placement;
    let answer = (): void => undefined;
    void leaseCalls.run(elsewhere, () => new Promise(() => undefined));
    void leaseCalls.run(channel, () => new Promise<void>((resolve) => (answer = resolve)));
    await pass(LEASE_MS);
    await pass(10 * LEASE_MS);
    expect(readyAt(leader)).toBe(0);
    answer();
    await expect.poll(() => readyAt(leader), PATIENTLY).toBe(1);
  });

  it("waits until a share group's records have been sent or taken back", async () => {
    const { gateway, leader, pass } = await start();
    const log = channelName('unsent');
    const held = await hold(gateway, log, 'window');
    const isLeased = async (): Promise<boolean> => {
      const { runs } = (await leader.broker.batches.describeWindow({ ...held.window, withRuns: true }))!;
      return runs.some(({ state }) => state === 'leased');
    };
    const unsent = Promise.withResolvers<undefined>();
    gateway.node.placement.leaseCalls.deferExpiry(log, unsent.promise);
    await pass(RULES.leaseMs);
    await pass(RULES.leaseMs);
    expect(await isLeased()).toBe(true);
    unsent.resolve(undefined);
    await expect.poll(isLeased, PATIENTLY).toBe(false);
  });

  it('ends when a node whose call never arrives has been given up', async () => {
    const { clusterClock, gateway, leader, other, pass } = await start();
    await hold(gateway, channel, 'message');
    void other.node.placement.leaseCalls.run(channel, () => new Promise(() => undefined));
    await pass(LEASE_MS);
    for (let steps = 0; readyAt(leader) === 0; steps++) {
      expect(steps).toBeLessThan(10_000);
      clusterClock.advance(50);
      await new Promise(setImmediate);
    }
  });

  it('does not wait for a node that has crashed', async () => {
    const { gateway, leader, other, pass } = await start();
    await hold(gateway, channel, 'message');
    void other.node.placement.leaseCalls.run(channel, () => new Promise(() => undefined));
    await pass(LEASE_MS);
    other.crash();
    await expect.poll(() => readyAt(leader), PATIENTLY).toBe(1);
  });
});
