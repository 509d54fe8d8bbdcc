import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster, type MemoryClusterOptions } from '../../../test/support/cluster/memory-cluster.js';
import { passTime } from '../../../test/support/harness/finish.js';
import { runClockFast } from '../../../test/support/harness/turns.js';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { NO_PRODUCER } from '../../core/batch-types.js';
import { channelName } from '../../core/channel-name.js';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.js';
import { CONTROLLER_FENCE, ON_CONTROLLER, type NodeStream } from '../../core/ports/placement.js';
import { BATCH_LOGS, COMMITS, useStoreFeature } from '../../core/ports/store-features.js';
import type { Delivery } from '../../core/queue-types.js';
import { Balancer } from '../partitions/balancer.js';
import { SessionWriter } from '../remote/protocol.js';
import { batchOf } from '../../../test/support/core/batches.js';
import {
  createWindow,
  deadOffsets,
  lease,
  settle,
  sharingFormat,
  WINDOW,
} from '../../../test/support/core/windows.js';

const [channel, LOG, BATCHES, FULL] = ['jobs', 'log', 'batches', 'full'].map((name) => channelName(name));
const ACK = { kind: 'ack' } as const;
const WAIT_MS = 30_000;
const PATIENTLY = { timeout: 15_000, interval: 2 };
const message = (text: string, to = channel) => ({ channel: to, body: Buffer.from(text) });
const texts = (list: readonly Pick<Delivery, 'message'>[]) =>
  list.map((one) => Buffer.from(one.message.body).toString());

/** The queue has the message `old`, and its client is on a gateway. */
async function start(options: Partial<MemoryClusterOptions> = {}) {
  const clock = new ManualClock();
  const running = runClockFast(clock, { stepMs: 2, everyMs: 1 });
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (text: string) => void warnings.push(text), child: () => log };
  const cluster = new MemoryCluster({ partitions: 2, clusterClock: clock, waitMs: WAIT_MS, log, ...options });
  onTestFinished(() => cluster.stop().finally(() => clearInterval(running)));
  const successor = await cluster.join('starting');
  const leader = await cluster.join();
  const gateway = await cluster.join('gateway');
  const { broker } = gateway;
  await broker.change([useStoreFeature(COMMITS), useStoreFeature(BATCH_LOGS)]);
  await broker.change([
    { do: 'create-queue', channel },
    { do: 'create-log', channel: LOG },
    { do: 'create-log', channel: BATCHES, settings: { batchFormat: 'test' } },
  ]);
  const writers = vi.spyOn(SessionWriter.prototype, 'end');
  await broker.send([message('old')]);
  const toGateway = writers.mock.contexts.at(-1) as SessionWriter;
  writers.mockRestore();
  const own = leader.node.own.get(1)!;
  const { faults } = cluster.journals.get(1)!;
  const crash = () => {
    leader.crash();
    successor.node.takePartitions();
  };
  /** The leader carries out the calls, and the fault comes before their answers have left. */
  async function interrupted<T>(calls: () => Promise<T>, fault: () => unknown, before?: () => unknown) {
    toGateway.end = () => undefined;
    const answer = calls();
    await cluster.arrived();
    await before?.();
    fault();
    return answer;
  }
  const get = (leaseMs = 0) =>
    broker.receive({ channel, max: 9, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs } });
  const ready = async () => texts(await successor.broker.peek(channel, 9));
  return {
    cluster,
    clock,
    warnings,
    successor,
    leader,
    gateway,
    broker,
    own,
    faults,
    crash,
    interrupted,
    get,
    ready,
  };
}

type World = Awaited<ReturnType<typeof start>>;

describe.each<[string, <T>(world: World, calls: () => Promise<T>) => Promise<T>]>([
  ['its link breaks', (w, calls) => w.interrupted(calls, () => w.gateway.bus.cut())],
  ['its leader crashes after the write', (w, calls) => w.interrupted(calls, w.crash)],
  [
    'its leader crashes after a checkpoint',
    (w, calls) => w.interrupted(calls, w.crash, () => w.own.broker.checkpoint()),
  ],
  [
    'its leader crashes before the write',
    (w, calls) => ((w.faults.holdCommits = true), w.interrupted(calls, w.crash)),
  ],
  [
    'NATS does not answer its write',
    async ({ cluster, faults }, calls) => {
      await cluster.arrived();
      faults.failNextGroup = new BrokerError('unavailable', 'NATS is not responding', OUTCOME_UNKNOWN);
      return calls();
    },
  ],
])('a call takes effect once and gets its answer if %s:', (_fault, during) => {
  it('sends, which keep their order', async () => {
    const world = await start();
    const sent = await during(world, () =>
      Promise.all(['a', 'b'].map((text) => world.broker.send([message(text)]))),
    );
    const [, ...stored] = await world.get();
    expect(texts(stored)).toEqual(['a', 'b']);
    expect(sent.flat().map((one) => one.ok && one.id)).toEqual(stored.map((one) => one.message.id));
  });

  it('a settlement and a lease in a window', async () => {
    const world = await start();
    const { batches } = world.broker;
    const options = { maxRecords: 2, node: world.gateway.node.placement.node };
    await createWindow(world.broker);
    for (const { broker } of [world.leader, world.successor])
      broker.registerTranslator('commas', sharingFormat());
    await batches.append(batchOf('a,b,c,d,e', WINDOW));
    await lease(batches, 'ann', options);
    const both = () =>
      Promise.all([settle(batches, 'ann', 0, 'accept', 'reject'), lease(batches, 'ann', options)]);
    expect(await during(world, both)).toEqual([undefined, [{ first: 2, end: 4, deliveries: 1 }]]);
    expect(await settle(batches, 'ann', 2, 'accept', 'reject')).toBeUndefined();
    await vi.waitFor(async () => expect(await deadOffsets(world.broker)).toEqual([1, 3]), PATIENTLY);
  });

  it('an append and a batch', async () => {
    const world = await start();
    const { broker } = world;
    const header = {
      kind: 'records',
      count: 2,
      maxTime: -1,
      producerEpoch: 0,
      firstSequence: 0,
      clientId: '',
    } as const;
    const both = () =>
      Promise.all([
        broker.append([message('a', LOG)]),
        broker.batches.append({ ...message('a', BATCHES), ...header, producerId: NO_PRODUCER }),
      ]);
    expect(await during(world, both)).toMatchObject([[{ sequence: 1 }], { offset: 0 }]);
    expect(await both()).toMatchObject([[{ sequence: 2 }], { offset: 2 }]);
  });

  it.each<[string, (world: World, tokens: readonly Delivery[]) => Promise<unknown>, object, string[]]>([
    [
      'a move',
      ({ broker }, acks) => broker.send([message('a')], { acks, needsValidAcks: true }),
      [{ ok: true }],
      ['a'],
    ],
    [
      'a commit',
      ({ broker }, [token]) =>
        broker.commit({ sends: [message('a')], settlements: [{ token, outcome: 'ack' }] }),
      { sent: [{ ok: true }] },
      ['a'],
    ],
    [
      'an acknowledgement',
      ({ broker }, tokens) => broker.settle({ tokens, settlement: ACK, durable: true }),
      { refused: [] },
      [],
    ],
  ])('%s', async (_title, call, answer, left) => {
    const world = await start();
    const tokens = await world.get();
    expect(await during(world, () => call(world, tokens))).toMatchObject(answer);
    expect(await world.ready()).toEqual(left);
    await world.broker.refresh([channel]);
    expect(world.broker.queueStats(channel)?.inFlight).toBe(0);
    expect(world.warnings.join()).not.toContain('given up');
  });
});

it('does not let a call overtake one whose write has failed, before its node knows of that', async () => {
  const { broker, cluster, faults, interrupted, gateway, ready } = await start();
  await cluster.arrived();
  faults.failNextGroup = new BrokerError('unavailable', 'NATS is not responding', OUTCOME_UNKNOWN);
  let later: Promise<unknown> | undefined;
  const sendLater = async () => {
    await vi.waitUntil(() => faults.failNextGroup === undefined, PATIENTLY);
    later = broker.send([message('b')]);
    await cluster.arrived();
  };
  await interrupted(
    () => broker.send([message('a')]),
    () => gateway.bus.cut(),
    sendLater,
  );
  await later;
  expect(await ready()).toEqual(['old', 'a', 'b']);
});

it('does not confirm a repeated send that a full queue of another partition has refused', async () => {
  const { broker, interrupted, crash, successor } = await start();
  // The controller answers other nodes from now on, but takes no partition until the crash.
  const takes = vi.spyOn(Balancer.prototype, 'start').mockReturnValueOnce();
  successor.node.takePartitions();
  takes.mockRestore();
  await broker.change([
    { do: 'create-queue', channel: FULL, at: ON_CONTROLLER, settings: { maxLength: 1, overflow: 'reject' } },
  ]);
  const send = () => broker.send([message('a'), message('a', FULL)], { together: true });
  expect(await send()).toMatchObject([{ ok: true }, { ok: true }]);
  expect(await interrupted(send, crash)).toMatchObject([{ ok: true }, { ok: false }]);
});

it('says that an outcome is unknown until the upgrade is finalized, and stores no number', async () => {
  const { broker, interrupted, crash, own, ready } = await start({ isFinalized: false });
  await expect(interrupted(() => broker.send([message('a')]), crash)).rejects.toMatchObject(OUTCOME_UNKNOWN);
  expect(await ready()).toEqual(['old', 'a']);
  expect(own.broker.calls).toHaveProperty('isEmpty', true);
});

it('tells a call that may have had its effect from one that had none, when no leader comes', async () => {
  const { broker, interrupted, leader, cluster, clock } = await start();
  const codeOf = () =>
    broker.send([message('a')]).catch((error: unknown) => [(error as BrokerError).errorCode]);
  const first = interrupted(codeOf, () => leader.crash());
  await vi.waitUntil(() => !cluster.nodes.includes(leader), PATIENTLY);
  await cluster.arrived();
  const second = codeOf();
  await passTime(clock, WAIT_MS + 1000, 500);
  expect([await first, await second]).toEqual([['outcome-unknown'], [undefined]]);
});

it('says that a durable acknowledgement may take effect if it keeps it for the next leader', async () => {
  const { broker, get, leader, successor, cluster, clock, ready } = await start();
  const tokens = await get();
  leader.crash();
  await vi.waitUntil(() => !cluster.nodes.includes(leader), PATIENTLY);
  await cluster.arrived();
  const answer = broker.settle({ tokens, settlement: ACK, durable: true }).catch((error: unknown) => error);
  await passTime(clock, WAIT_MS + 1000, 500);
  successor.node.takePartitions();
  expect(await ready()).toEqual([]);
  expect(await answer).toMatchObject(OUTCOME_UNKNOWN);
});

describe('a lease with a deadline', () => {
  it('holds although the crashed leader has not stored it', async () => {
    const { broker, get, faults, crash, ready } = await start();
    await broker.send([message('a')]);
    faults.holdCommits = true;
    const [old, a] = await get(600_000);
    await broker.settle({ tokens: [old], settlement: ACK });
    crash();
    expect(await ready()).toEqual([]);
    expect(await broker.settle({ tokens: [old, a], settlement: ACK })).toEqual({ refused: [0] });
  });

  it('ends without being counted if its message was lost with a link, and only then', async () => {
    const { broker, get, interrupted, gateway } = await start();
    await get(600_000);
    await broker.send([message('a')]);
    const got = await interrupted(
      () => get(600_000),
      () => gateway.bus.cut(),
    );
    expect(texts(got)).toEqual(['a']);
    expect(got).toMatchObject([{ attempt: 2, receiveCount: 1 }]);
  });
});

describe.each([
  ['its leader', false, WAIT_MS],
  ['a new leader', true, WAIT_MS / 3],
])('a member that cannot reach %s', (_title, crashes, limitMs) => {
  async function awayFor(ms: number) {
    const world = await start();
    const { broker, gateway, clock, successor } = world;
    const [tokens, ends] = [[] as Delivery[], [] as string[]];
    broker.consume({
      channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 1,
      onDeliveries: (all) => tokens.push(...all),
      onCancel: ({ kind }) => ends.push(kind),
    });
    await vi.waitUntil(() => tokens.length > 0, PATIENTLY);
    gateway.bus.isIsolated = true;
    gateway.bus.cut();
    if (crashes) world.crash();
    if (crashes) await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
    await passTime(clock, ms, 100);
    // This one has never had a message, so it loses nothing.
    broker.consume({
      channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      credit: 0,
      onDeliveries: vi.fn(),
      onCancel: () => ends.push('newcomer'),
    });
    gateway.bus.isIsolated = false;
    return { ...world, ends, acknowledged: broker.settle({ tokens, settlement: ACK }) };
  }

  it('keeps its messages for much longer than a lease', async () => {
    const { acknowledged, ends, ready } = await awayFor(limitMs / 2);
    expect(await acknowledged).toEqual({ refused: [] });
    expect([await ready(), ends]).toEqual([[], []]);
  });

  it('is told when it has lost them, and both nodes log it', async () => {
    const { acknowledged, ends, ready, warnings } = await awayFor(limitMs * 1.5);
    await expect(acknowledged).rejects.toMatchObject({ kind: 'lease-lost' });
    expect([await ready(), ends]).toEqual([['old'], ['lease-lost']]);
    expect(warnings.join()).toMatch(/Gave up on.*has given up on this node/);
  });
});

it.each([true, false])(
  'tells a node that a former leader has given it up; finalized: %s',
  async (isFinalized) => {
    const { broker, gateway, successor, clock, get, crash, own } = await start({ isFinalized });
    const tokens = await get();
    gateway.bus.isIsolated = true;
    gateway.bus.cut();
    Object.assign(gateway.coordinator.leaseTerm, { term: 2 });
    await passTime(clock, WAIT_MS * 1.5, 100);
    await own.broker.flush();
    crash();
    await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
    gateway.bus.isIsolated = false;
    // The message is delivered again while another call, which might have ended the lease, has no answer.
    void gateway.node.broker.holdings.ending(get(), () => []);
    await expect(broker.settle({ tokens, settlement: ACK })).rejects.toMatchObject({ kind: 'lease-lost' });
  },
);

it.each<[string, (world: World) => Promise<unknown>]>([
  [
    'a requeue',
    async (w) => w.broker.settle({ tokens: await w.get(), settlement: { kind: 'nack', to: 'tail' } }),
  ],
  ['the end of its lease', (w) => w.get(1)],
])(
  'lets a client keep a message that got a new sequence by %s just before a crash',
  async (_how, requeue) => {
    const world = await start();
    const { broker, cluster, own, faults, crash, ready } = world;
    faults.holdCommits = true;
    await requeue(world);
    await vi.waitUntil(() => own.broker.queueStats(channel)?.lastSequence === 2, PATIENTLY);
    const receiving = broker.receive({
      channel,
      max: 1,
      waitMs: WAIT_MS,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    await cluster.arrived();
    crash();
    const tokens = await receiving;
    expect(await broker.settle({ tokens, settlement: ACK })).toEqual({ refused: [] });
    expect([texts(tokens), await ready()]).toEqual([['old'], []]);
  },
);

it("does not let a node that was given up requeue another node's delivery with the same token", async () => {
  const { broker, gateway, successor, clock, faults, get, crash, ready } = await start();
  faults.holdCommits = true;
  const tokens = await get();
  gateway.bus.isIsolated = true;
  gateway.bus.cut();
  crash();
  await vi.waitUntil(() => successor.node.own.get(1), PATIENTLY);
  await passTime(clock, WAIT_MS / 2, 100);
  const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
  const others = await successor.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
  expect(others).toMatchObject([{ attempt: tokens[0].attempt }]);
  gateway.bus.isIsolated = false;
  await broker.peek(channel, 1);
  await broker.settle({ tokens, settlement: { kind: 'nack', to: 'origin' } });
  expect(await ready()).toEqual([]);
});

it('says that the outcome of an append is unknown if only one of its partitions has stored it', async () => {
  const { broker, own } = await start();
  await broker.change([{ do: 'create-log', channel: FULL, at: ON_CONTROLLER }]);
  const refusal = new BrokerError('unavailable', 'No room', { errorCode: 'not-admitted' });
  vi.spyOn(own, 'append').mockRejectedValue(refusal);
  await expect(broker.append([message('a', FULL), message('a', LOG)])).rejects.toMatchObject(OUTCOME_UNKNOWN);
});

it.each(['call', 'stream'])(
  'sends the deliveries of a forwarded %s only when they are stored',
  async (how) => {
    const { cluster, leader, gateway, own, faults } = await start();
    const dispatchMode = { kind: 'lease', leaseMs: 600_000 } as const;
    const call = async () => {
      const deliveries = await leader.broker.receive({ channel, max: 1, waitMs: 0, dispatchMode });
      return Buffer.from(texts(deliveries).join());
    };
    leader.node.placement.serve('pull', {
      deliversMessages: true,
      call,
      stream: async (stream) => stream.write(await call()),
    });
    faults.holdCommits = true;
    const { placement } = gateway.node;
    const asked =
      how === 'call'
        ? placement.call('pull', { queue: channel }, new Uint8Array(0))
        : placement.open('pull', { queue: channel }).then((stream) => (stream as NodeStream).read());
    const answers: string[] = [];
    void asked.then((bytes) => answers.push(Buffer.from(bytes as Uint8Array).toString()));
    await vi.waitUntil(() => own.broker.queueStats(channel)?.inFlight, PATIENTLY);
    // Its answer follows on the same link.
    await gateway.broker.peek(channel, 1);
    expect.soft(answers).toEqual([]);
    faults.holdCommits = false;
    cluster.journals.get(1)!.memory.commit();
    await expect.poll(() => answers).toEqual(['old']);
  },
);

it('creates the queue of a send again if the answer to its creation is lost', async () => {
  const { broker, gateway, successor } = await start();
  const created = channelName('created');
  const unwatch = successor.node.access.catalog.watchChannels(() => {
    unwatch();
    gateway.bus.cut();
  });
  expect(await broker.send([message('a', created)], { createMissing: true })).toMatchObject([{ ok: true }]);
  expect(texts(await broker.peek(created, 9))).toEqual(['a']);
});

it('says that the outcome of a change is unknown if the controller stops before all nodes have it', async () => {
  const { cluster, gateway, successor } = await start();
  gateway.bus.isIsolated = true;
  gateway.bus.cut();
  const changed = successor.broker.change([{ do: 'put', kind: 'k', key: 'x', value: 1 }]);
  const refused = expect(changed).rejects.toMatchObject(OUTCOME_UNKNOWN);
  await cluster.arrived();
  expect(successor.broker.registry.get('k', 'x')).toBeDefined();
  await Promise.all([successor.node.close(), refused]);
});

it('ends the wait of a forwarded call for the catalog when its signal fires', async () => {
  const { gateway, cluster } = await start();
  vi.spyOn(gateway.node.access, 'isCurrent', 'get').mockReturnValue(false);
  const caller = new AbortController();
  const failed = vi.fn();
  gateway.node.placement.call('any', ON_CONTROLLER, new Uint8Array(0), caller.signal).catch(failed);
  caller.abort();
  await cluster.arrived();
  expect(failed.mock.calls).toMatchObject([[{ kind: 'unavailable' }]]);
});

it("applies a fenced change only while that node is the controller's leader", async () => {
  const { successor, broker, gateway, leader } = await start();
  successor.node.takePartitions();
  successor.node.placement.serve('locks', { stream: async () => undefined });
  const stream = (await gateway.node.placement.open('locks', ON_CONTROLLER)) as NodeStream;
  const put = (key: string) =>
    broker.change([
      { do: 'put', kind: 'test', key, value: 1 },
      { do: 'remove', kind: CONTROLLER_FENCE, key },
    ]);
  await put(stream.leader!);
  await expect(put(leader.id)).rejects.toMatchObject({ kind: 'unavailable', errorCode: 'fenced' });
  expect(broker.registry.list('test').map(({ key }) => key)).toEqual([stream.leader]);
});

it('lets a caller wait for the refusal of a consumer whose link has broken', async () => {
  const { broker, leader, gateway, interrupted } = await start();
  const onCancel = vi.fn();
  const request = {
    channel,
    dispatchMode: { kind: 'auto' },
    credit: 0,
    exclusive: true,
    onDeliveries: vi.fn(),
    onCancel,
  } as const;
  leader.broker.consume(request);
  const reattaching = () =>
    new Promise<void>((onReattach) => void broker.consume({ ...request, onReattach }));
  await interrupted(reattaching, () => gateway.bus.cut());
  await broker.refresh([channel], { waitsForLeader: true });
  expect(onCancel.mock.calls).toMatchObject([[{ kind: 'forbidden' }]]);
});
