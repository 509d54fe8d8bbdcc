import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { passTime } from '../../../test/support/harness/finish.ts';
import { NO_PRODUCER } from '../../core/batch-types.ts';
import { channelName } from '../../core/channel-name.ts';
import { BrokerError, NOT_ADMITTED, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import { CONTROLLER_FENCE, ON_CONTROLLER, type NodeStream } from '../../core/ports/placement.ts';
import type { Delivery } from '../../core/queue-types.ts';
import { Admission } from '../../core/queue/enqueue/admission.ts';
import { Balancer } from '../partitions/balancer.ts';
import { batchOf } from '../../../test/support/core/batches.ts';
import {
  createWindow,
  deadOffsets,
  lease,
  settle,
  sharingFormat,
  WINDOW,
} from '../../../test/support/core/windows.ts';
import {
  ACK,
  BATCHES,
  channel,
  FULL,
  LOG,
  message,
  PATIENTLY,
  start,
  texts,
  WAIT_MS,
  type World,
} from '../../../test/support/cluster/gateway-client.ts';

const TWO_RECORDS = {
  kind: 'records',
  count: 2,
  maxTime: -1,
  producerId: NO_PRODUCER,
  producerEpoch: 0,
  firstSequence: 0,
  clientId: '',
} as const;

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
      Promise.all(['a', 'b'].map((text) => world.broker.send([message(text)], { form: 'send' }))),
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
    const both = () =>
      Promise.all([
        broker.append([message('a', LOG)]),
        broker.batches.append({ ...message('a', BATCHES), ...TWO_RECORDS }),
      ]);
    expect(await during(world, both)).toMatchObject([[{ sequence: 1 }], { offset: 0 }]);
    expect(await both()).toMatchObject([[{ sequence: 2 }], { offset: 2 }]);
  });

  it.each<[string, (world: World, tokens: readonly Delivery[]) => Promise<unknown>, object, string[]]>([
    [
      'a move',
      ({ broker }, acks) =>
        broker.send([message('a')], { acks, form: 'move', allOrNothing: false, onlyAsLeader: false }),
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

it('accepts a release whose redelivery has outlived its leader and its entry', async () => {
  const settlement = { kind: 'nack', cause: 'failed', to: 'origin' } as const;
  const { broker, cluster, faults, crash, get } = await start();
  const tokens = await get(WAIT_MS);
  const late = { tokens: tokens.map((one) => ({ ...one, attempt: 9 })), settlement, durable: true };
  expect(await broker.settle(late)).toMatchObject({ refused: [0] });
  faults.holdCommits = true;
  const released = broker.settle({ tokens, settlement, durable: true });
  await cluster.arrived();
  const again = await get(WAIT_MS);
  expect(again).toMatchObject([{ attempt: 2 }]);
  crash();
  expect(await released).toMatchObject({ refused: [] });
  expect(await broker.settle({ tokens: again, settlement: ACK, durable: true })).toMatchObject({
    refused: [],
  });
});

it('does not let a call overtake one whose write has failed, before its node knows of that', async () => {
  const { broker, cluster, faults, interrupted, gateway, ready } = await start();
  await cluster.arrived();
  faults.failNextGroup = new BrokerError('unavailable', 'NATS is not responding', OUTCOME_UNKNOWN);
  let later: Promise<unknown> | undefined;
  const sendLater = async () => {
    await vi.waitUntil(() => faults.failNextGroup === undefined, PATIENTLY);
    later = broker.send([message('b')], { form: 'send' });
    await cluster.arrived();
  };
  await interrupted(
    () => broker.send([message('a')], { form: 'send' }),
    () => gateway.bus.cut(),
    sendLater,
  );
  await later;
  expect(await ready()).toEqual(['old', 'a', 'b']);
});

describe('a repeated call that is refused again is not overtaken', () => {
  const NO_ANSWER = new BrokerError('unavailable', 'NATS is not responding', OUTCOME_UNKNOWN);
  const REFUSAL = new BrokerError('unavailable', 'No room', NOT_ADMITTED);

  it.each<[string, (world: World, text: string) => Promise<unknown>, object]>([
    [
      'a send',
      (w, text) => w.broker.send([message(text)], { form: 'send' }),
      [[{ sequence: 4 }], [{ sequence: 5 }]],
    ],
    ['an append', (w, text) => w.broker.append([message(text, LOG)]), [[{ sequence: 1 }], [{ sequence: 2 }]]],
    [
      'a commit',
      ({ broker, faults, own }, text) => {
        // A commit's entry is never lost, so it is repeated only if it has had to wait for its turn.
        faults.failNextGroup = undefined;
        vi.spyOn(own.broker.calls, 'takeTurn').mockReturnValueOnce(false);
        return broker.commit({ sends: [message(text)] });
      },
      [{ sent: [{ sequence: 2 }] }, { sent: [{ sequence: 3 }] }],
    ],
    [
      'a batch',
      (w, text) => w.broker.batches.append({ ...message(text, BATCHES), ...TWO_RECORDS }),
      [{ offset: 0 }, { offset: 2 }],
    ],
  ])('by %s that the leader admits in the same tick', async (_title, call, answers) => {
    const world = await start();
    await world.cluster.arrived();
    world.faults.failNextGroup = NO_ANSWER;
    const both = Promise.all([call(world, 'a'), call(world, 'b')]);
    const admit = Reflect.get(Admission.prototype, 'admit');
    let refusals = 1;
    const spy = vi.spyOn(Admission.prototype, 'admit').mockImplementation(function (
      this: Admission,
      ...args
    ) {
      if (world.faults.failNextGroup === undefined && refusals-- > 0) throw REFUSAL;
      return admit.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
    expect(await both).toMatchObject(answers);
    expect(refusals).toBeLessThan(0);
  });

  it('by a later send, wherever the leader has refused it', async () => {
    const { broker, cluster, faults, own, interrupted, gateway, ready } = await start();
    await cluster.arrived();
    faults.failNextGroup = NO_ANSWER;
    const first = broker.send([message('a')], { form: 'send' });
    await vi.waitUntil(() => faults.failNextGroup === undefined, PATIENTLY);
    const send = vi.spyOn(own.broker, 'send').mockRejectedValueOnce(REFUSAL);
    await cluster.arrived();
    let later: Promise<unknown> | undefined;
    const sendLater = async () => {
      await vi.waitUntil(() => send.mock.calls.length > 0, PATIENTLY);
      later = broker.send([message('b')], { form: 'send' });
      await cluster.arrived();
    };
    await interrupted(
      () => first,
      () => gateway.bus.cut(),
      sendLater,
    );
    await later;
    expect(await ready()).toEqual(['old', 'a', 'b']);
  });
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
  const send = () => broker.send([message('a'), message('a', FULL)], { form: 'send', together: true });
  expect(await send()).toMatchObject([{ ok: true }, { ok: true }]);
  expect(await interrupted(send, crash)).toMatchObject([{ ok: true }, { ok: false }]);
});

it('tells a call that may have had its effect from one that had none, when no leader comes', async () => {
  const { broker, interrupted, leader, cluster, clock } = await start();
  const codeOf = () =>
    broker
      .send([message('a')], { form: 'send' })
      .catch((error: unknown) => [(error as BrokerError).errorCode]);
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

it('says that the outcome of an append is unknown if only one of its partitions has stored it', async () => {
  const { broker, own } = await start();
  await broker.change([{ do: 'create-log', channel: FULL, at: ON_CONTROLLER }]);
  const refusal = new BrokerError('unavailable', 'No room', { errorCode: 'not-admitted' });
  vi.spyOn(own, 'append').mockRejectedValue(refusal);
  await expect(broker.append([message('a', FULL), message('a', LOG)])).rejects.toMatchObject(OUTCOME_UNKNOWN);
});

it('creates the queue of a send again if the answer to its creation is lost', async () => {
  const { broker, gateway, successor } = await start();
  const created = channelName('created');
  const unwatch = successor.node.access.catalog.watchChannels(() => {
    unwatch();
    gateway.bus.cut();
  });
  expect(await broker.send([message('a', created)], { form: 'send', createMissing: true })).toMatchObject([
    { ok: true },
  ]);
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
