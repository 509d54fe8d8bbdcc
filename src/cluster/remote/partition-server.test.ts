import { describe, expect, it } from 'vitest';
import { attachedPair, quiet } from '../../../test/support/cluster/linked-nodes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { BrokerError } from '../../core/errors.ts';
import type { ConsumeRequest, Delivery, DispatchMode } from '../../core/queue-types.ts';
import { NotHere, type Partition } from '../partitions/partition.ts';
import { PARTITION_LIMITS, type LinkLimits } from './limits.ts';

const channel = 'q' as ChannelName;
const log = 'log' as ChannelName;
const timed = { kind: 'lease', leaseMs: 30_000 } as const;
const endless = { kind: 'lease', leaseMs: 0 } as const;
const auto = { kind: 'auto' } as const;
const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((caught: unknown) => caught);
const take = (p: Partition, max: number, dispatchMode: DispatchMode = timed) =>
  p.receive({ channel, max, waitMs: 0, dispatchMode });
const counted = (list: readonly Delivery[]): string[] =>
  list.map((one) => `${String(Buffer.from(one.message.body))}${one.receiveCount}`);

async function start(limits: Partial<LinkLimits> = {}) {
  const pair = await attachedPair(limits);
  const { broker } = pair.local;
  await broker.change([
    { do: 'create-queue', channel },
    { do: 'create-log', channel: log },
  ]);
  const fill = (texts: readonly string[]) =>
    broker.send(
      texts.map((text) => ({ channel, body: Buffer.from(text) })),
      { form: 'send' },
    );
  return { ...pair, fill, stats: () => broker.queueStats(channel) };
}

function consume(p: Partition, more: Partial<ConsumeRequest> = {}) {
  const got: Delivery[] = [];
  const cancels: BrokerError[] = [];
  const consumer = p.consume({
    channel,
    dispatchMode: endless,
    credit: Infinity,
    onDeliveries: (deliveries) => void got.push(...deliveries),
    onCancel: (reason) => void cancels.push(reason),
    ...more,
  });
  return { consumer, got, cancels };
}

describe('a consumer on another node', () => {
  it('gets as many messages and bytes as its credit allows', async () => {
    const { remote, fill } = await start();
    await fill(['aaaa', 'bbbb', 'cccc', 'dddd']);
    const { consumer, got } = consume(remote, { credit: 1, creditBytes: 6 });
    await quiet();
    expect(got).toHaveLength(1);
    consumer.grant(10);
    await quiet();
    expect(got).toHaveLength(2);
    consumer.grant(0, 3);
    await quiet();
    expect(counted(got)).toEqual(['aaaa1', 'bbbb1', 'cccc1']);
  });

  it('is refused, prioritized and cancelled like a consumer on the leader', async () => {
    const { remote, local, fill } = await start();
    const low = consume(local);
    const high = consume(remote, { priority: 1 });
    const alone = consume(remote, { exclusive: true });
    await quiet();
    await fill(['a', 'b']);
    await local.broker.change([{ do: 'delete-queue', channel }]);
    await quiet();
    expect([low.got.length, high.got.length]).toEqual([0, 2]);
    expect([alone.cancels, high.cancels]).toMatchObject([[{ kind: 'forbidden' }], [{ kind: 'not-found' }]]);
  });

  it('is notified when it becomes the single active consumer', async () => {
    const { remote, world } = await start();
    const [first, second] = [consume(remote, { single: true }), consume(remote, { single: true })];
    await quiet();
    expect([first.consumer.active, second.consumer.active]).toEqual([true, false]);
    first.consumer.cancel();
    await quiet();
    world.clock.advance(PARTITION_LIMITS.activePollMs);
    await quiet();
    expect([first.consumer.active, second.consumer.active]).toEqual([false, true]);
  });

  it('acknowledges deliveries in `auto` mode, even when its callback throws', async () => {
    const { remote, fill, stats, caller } = await start();
    const ends: unknown[] = [];
    const onDeliveries = (deliveries: readonly Delivery[]): void => {
      ends.push(deliveries[0]?.leaseEndsAt);
      throw new Error('a bug');
    };
    consume(remote, { dispatchMode: auto, onDeliveries });
    await fill(['a']);
    await quiet();
    await fill(['b']);
    await quiet();
    expect(ends).toEqual([undefined, undefined]);
    expect(caller.errors).toHaveLength(2);
    expect(stats()).toMatchObject({ ready: 0, inFlight: 0, acknowledged: 2 });
  });

  it.each([auto, endless, timed])(
    'loses nothing when it is cancelled while deliveries are in transit: %o',
    async (dispatchMode) => {
      const { remote, local, leader, fill, stats } = await start();
      const { consumer, got, cancels } = consume(remote, { dispatchMode });
      await quiet();
      const release = leader.hold();
      await fill(['a', 'b']);
      expect(stats()?.inFlight).toBe(2);
      consumer.cancel();
      release();
      await quiet();
      expect([got, cancels, stats()?.consumers]).toEqual([[], [], 0]);
      expect(counted(await take(local, 9))).toEqual(['a1', 'b1']);
    },
  );

  it.each([
    ['large', 10_000, 1_000, 250],
    ['empty', 0, 10_000, 2 * PARTITION_LIMITS.windowMessages],
  ])('leaves %s messages in their queue while its link is slow', async (_, bytes, count, most) => {
    const { remote, leader, fill, stats } = await start({ congestedBytes: 50_000 });
    await fill(Array.from({ length: count }, () => 'x'.repeat(bytes)));
    const release = leader.hold();
    const { got } = consume(remote);
    await quiet();
    expect(stats()?.inFlight).toBeGreaterThan(0);
    expect(stats()?.inFlight).toBeLessThan(most);
    release();
    await expect.poll(() => got.length).toBe(count);
    expect(got.every((one, i) => one.sequence === i + 1)).toBe(true);
  });
});

describe('an aborted receive from another node', () => {
  it('ends its long poll on the leader', async () => {
    const { remote, stats } = await start();
    const caller = new AbortController();
    const waiting = remote.receive({
      channel,
      max: 1,
      waitMs: 9_000,
      dispatchMode: timed,
      signal: caller.signal,
    });
    await quiet();
    expect(stats()?.waiters).toBe(1);
    caller.abort();
    expect(await waiting).toEqual([]);
    await quiet();
    expect(stats()?.waiters).toBe(0);
  });

  it.each([auto, timed])(
    'requeues the deliveries in transit without counting them: %o',
    async (dispatchMode) => {
      const { remote, local, leader, fill, stats } = await start();
      await fill(['a']);
      const release = leader.hold();
      const caller = new AbortController();
      const waiting = remote.receive({ channel, max: 1, waitMs: 0, dispatchMode, signal: caller.signal });
      await quiet();
      expect(stats()?.inFlight).toBe(1);
      caller.abort();
      expect(await waiting).toEqual([]);
      release();
      await quiet();
      expect(counted(await take(local, 9))).toEqual(['a1']);
    },
  );
});

describe('a partition whose leadership ends', () => {
  it('answers the calls that it has run, and rejects all later ones in order', async () => {
    const { remote, local, caller } = await start();
    const slow = Promise.withResolvers<undefined>();
    local.acceptOutboxMessages = () => slow.promise;
    const made = remote.acceptOutboxMessages(Buffer.from('x'));
    const { cancels } = consume(remote);
    const next = failureOf(remote.subscribe({ channel: log, start: { from: 'new' } }).next(1));
    const waiting = remote.receive({ channel, max: 1, waitMs: 9_000, dispatchMode: timed });
    await quiet();
    const order: unknown[] = [];
    const send = (n: number): Promise<unknown> =>
      remote
        .send([{ channel, body: Buffer.from('x') }], { form: 'send' })
        .catch((e: unknown) => order.push(e instanceof NotHere && n));
    const release = caller.hold();
    const crossing = [send(1), send(2)];
    local.end();
    release();
    await remote.ended;
    await Promise.all([...crossing, send(3)]);
    expect(order).toEqual([1, 2, 3]);
    expect(local.broker.queueStats(channel)).toMatchObject({ sent: 0, consumers: 0, waiters: 0 });
    expect(await waiting).toEqual([]);
    expect(await next).toBeInstanceOf(NotHere);
    const late = consume(remote);
    slow.resolve(undefined);
    await made;
    expect([cancels, late.cancels]).toEqual([[expect.any(NotHere)], [expect.any(NotHere)]]);
  });

  it('dispatches no message that could no longer be acknowledged', async () => {
    const { remote, local, fill } = await start();
    await fill(['a']);
    local.receive = async (request) => {
      const deliveries = await local.broker.receive(request);
      local.end();
      await local.ended;
      return deliveries;
    };
    expect(await take(remote, 1, auto)).toEqual([]);
  });

  it('leaves no session behind', async () => {
    const { remote, local, attach, caller } = await start({ sessionsMax: 1 });
    await expect(attach(caller)).rejects.toBeInstanceOf(NotHere);
    local.end();
    await remote.ended;
    await (
      await attach(caller)
    ).ended;
  });

  it('rejects with NotHere the calls that a closing leader has not read', async () => {
    const { remote, leader, caller } = await start();
    caller.hold();
    const unread = failureOf(remote.send([{ channel, body: Buffer.from('x') }], { form: 'send' }));
    await leader.links.close();
    expect(await unread).toBeInstanceOf(NotHere);
  });
});

describe('a link that breaks', () => {
  it('ends all pending calls and waits, on both nodes', async () => {
    const { remote, local, caller, stats } = await start();
    const { cancels } = consume(remote);
    const subscription = remote.subscribe({ channel: log, start: { from: 'new' } });
    const calls = [
      subscription.next(1),
      remote.receive({ channel, max: 1, waitMs: 9_000, dispatchMode: timed }),
    ];
    const failures = Promise.all(calls.map(failureOf));
    await quiet();
    expect(stats()).toMatchObject({ consumers: 1, waiters: 1 });
    caller.cut();
    await remote.ended;
    for (const failure of await failures) {
      expect(failure).toMatchObject({ kind: 'unavailable' });
      expect(failure).not.toBeInstanceOf(NotHere);
    }
    expect(cancels).toEqual([expect.any(NotHere)]);
    await expect(subscription.next(1)).rejects.toBeInstanceOf(NotHere);
    await quiet();
    expect(stats()).toMatchObject({ consumers: 0, waiters: 0 });
    expect(local.broker.logStats(log)?.subscriptions).toBe(0);
  });

  it.each(['cut', 'closed', 'not served'])(
    'requeues the messages leased without a deadline, and does not count their delivery: %s',
    async (how) => {
      const { remote, local, caller, fill, attach, world, stopServing } = await start();
      await fill(['acked', 'along', 'timed', 'got', 'shortened', 'prolonged', 'consumed', 'elsewhere']);
      await remote.settle({ tokens: await take(remote, 1, endless), settlement: { kind: 'ack' } });
      await remote.send([], {
        form: 'move',
        allOrNothing: false,
        onlyAsLeader: false,
        acks: await take(remote, 1, endless),
      });
      await take(remote, 1, timed);
      await take(remote, 1, endless);
      await remote.settle({
        tokens: await take(remote, 1, endless),
        settlement: { kind: 'extend', leaseMs: 900 },
      });
      await remote.settle({
        tokens: await take(remote, 1, timed),
        settlement: { kind: 'extend', leaseMs: 0 },
      });
      consume(remote, { credit: 1 });
      await quiet();
      await take(how === 'not served' ? local : await attach(world.node('third')), 1, endless);
      if (how === 'cut') caller.cut();
      else if (how === 'closed') await caller.links.close();
      else stopServing();
      await remote.ended;
      await quiet();
      expect(counted(await take(local, 9))).toEqual(['got1', 'prolonged1', 'consumed1']);
    },
  );

  it('requeues deliveries in `auto` mode that never arrived', async () => {
    const { remote, local, leader, fill } = await start();
    await fill(['a']);
    leader.hold();
    const lost = failureOf(take(remote, 1, auto));
    await quiet();
    leader.cut();
    await lost;
    await quiet();
    expect(counted(await take(local, 9))).toEqual(['a1']);
  });

  it('does not requeue messages that a send in progress acknowledges', async () => {
    const { remote, local, caller, fill, stats } = await start();
    await fill(['a']);
    const acks = await take(remote, 1, endless);
    const disk = Promise.withResolvers<undefined>();
    local.send = (messages, options) => disk.promise.then(() => local.broker.send(messages, options));
    const sent = failureOf(remote.send([], { form: 'move', allOrNothing: false, onlyAsLeader: false, acks }));
    await quiet();
    caller.cut();
    await sent;
    await quiet();
    disk.resolve(undefined);
    await quiet();
    expect(stats()).toMatchObject({ ready: 0, inFlight: 0, acknowledged: 1 });
  });
});
