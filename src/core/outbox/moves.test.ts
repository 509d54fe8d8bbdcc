import { describe, expect, it } from 'vitest';
import { CUT, message, named, Partitions, WORKING } from '../../../test/support/core/peer-brokers.ts';
import { DEFAULT_QUEUE_SETTINGS, type DeadLetterTarget, type QueueSettings } from '../queue-types.ts';

const GROUPS = { subChannelMarks: ['.g.'] };
const REJECT = { settlement: { kind: 'reject' }, durable: true } as const;

function deadLettersTo(target: string | DeadLetterTarget): Partial<QueueSettings> {
  const reasons = ['rejected', 'expired', 'overflow'] as const;
  return {
    deadLetter: { target: typeof target === 'string' ? { channel: named(target) } : target, reasons },
  };
}

async function reject(p: Partitions, queue: string, ...bodies: string[]): Promise<void> {
  await p.of(queue).send(
    bodies.map((body) => message(queue, body)),
    { form: 'send' },
  );
  await p.of(queue).settle({ tokens: await p.take(queue), ...REJECT });
}

describe.each([
  { durable: true, how: 'reject' },
  { durable: true, how: 'move' },
  { durable: false, how: 'reject' },
  { durable: false, how: 'move' },
] as const)('a message that leaves by $how, durable: $durable', ({ durable, how }) => {
  async function arrived(target: number): Promise<unknown[]> {
    const p = await Partitions.open();
    await p.queue('q', 1, { ...GROUPS, ...deadLettersTo('alias'), durable, maxPriority: 3 });
    await p.queue('next', target, { ...GROUPS, maxPriority: 9 });
    p.aliases.set('alias', 'next');
    const policy = { expirationMs: 5000, maxReceiveCount: 4 };
    await p.at(1).send([message('q.g.a', 'low', { policy }), message('q.g.a', 'high', { priority: 7 })], {
      form: 'send',
    });
    await p.pass(100);
    const settlement = how === 'move' ? { kind: how, channel: named('alias') } : { kind: how };
    const tokens = [...(await p.take('q'))].reverse();
    await p.at(1).settle({ tokens, settlement, durable: true });
    const taken = await p.take('next');
    expect(p.of('next').queueStats(named('next'))).toMatchObject({ sent: 0, movedIn: 2 });
    return taken.map((one) => [
      [one.channel, one.reRoutedFrom, one.enqueuedAt, one.expiresAt, one.maxReceiveCount, one.receiveCount],
      [one.message.id, one.message.hasOwnId, one.message.priority, Buffer.from(one.message.body).toString()],
    ]);
  }

  it('arrives in another partition as it does in its own', async () => {
    const near = await arrived(1);
    expect(near).toHaveLength(2);
    expect(await arrived(2)).toEqual(near);
  });
});

describe('dead letters for other partitions', () => {
  it('go by a route to queues and logs, in order, also when they are read from the disk', async () => {
    const p = await Partitions.open({ peekBytesMax: 0 });
    await p.queue('q', 1, deadLettersTo({ route: 'r:' }));
    await Promise.all([p.queue('far', 2), p.queue('near', 1), p.log('log', 0), p.queue('sub', 0)]);
    p.at(0).setFanOut(named('log'), [{ queue: named('sub') }]);
    p.at(1).registerRouter('r', () => [
      { channel: named('far'), originProtocol: 'x', originBytes: Buffer.from('trail') },
      { channel: named('near') },
      { channel: named('gone') },
      { channel: named('log'), toLog: true },
    ]);
    await reject(p, 'q', 'a', 'b', 'c');
    for (const name of ['far', 'near', 'log', 'sub']) expect(await p.bodies(name)).toEqual(['a', 'b', 'c']);
    const [[far], [near]] = [await p.take('far'), await p.take('near')];
    expect([far?.message.id, far?.reRoutedFrom, far?.message.origin?.protocol]).toEqual([
      near?.message.id,
      'q',
      'x',
    ]);
    expect(p.queues.has('gone')).toBe(false);
  });

  describe('that have a length limit', () => {
    const FULL_AT_TWO = { maxLength: 2, overflow: 'reject' } as const;

    async function routedTo(
      target: Partial<QueueSettings>,
      source = deadLettersTo({ route: 'r:' }),
    ): Promise<Partitions> {
      const p = await Partitions.open();
      await Promise.all([p.queue('q', 1, source), p.queue('far', 2, target), p.queue('overflow', 0)]);
      p.at(1).registerRouter('r', () => [{ channel: named('far') }]);
      return p;
    }

    it.each([
      [FULL_AT_TWO, ['a', 'b'], []],
      [{ maxLengthBytes: 2, overflow: 'reject' }, ['a', 'b'], []],
      [{ maxLength: 2, overflow: 'drop-head' }, ['c', 'd'], []],
      [
        { maxLength: 2, overflow: 'reject-dead-letter', ...deadLettersTo('overflow') },
        ['a', 'b'],
        ['c', 'd'],
      ],
    ] as const)('respect %j', async (limit, kept, passedOn) => {
      const p = await routedTo(limit);
      await reject(p, 'q', 'a', 'b', 'c', 'd');
      expect([await p.bodies('far'), await p.bodies('overflow')]).toEqual([kept, passedOn]);
    });

    it('are all taken while a consumer of the target has credit', async () => {
      const p = await routedTo(FULL_AT_TWO);
      let delivered = 0;
      const onDeliveries = ({ length }: readonly unknown[]): void => void (delivered += length);
      const consumer = {
        credit: 10,
        dispatchMode: { kind: 'auto' },
        onDeliveries,
        onCancel: () => undefined,
      } as const;
      p.at(2).consume({ channel: named('far'), ...consumer });
      await reject(p, 'q', 'a', 'b', 'c', 'd');
      await p.pass();
      expect(delivered).toBe(4);
    });

    it('exceed it instead of being lost when they must arrive at least once', async () => {
      const deadLetter = { target: { route: 'r:' }, reasons: ['rejected'], atLeastOnce: true } as const;
      const p = await routedTo(FULL_AT_TWO, { deadLetter });
      await reject(p, 'q', 'a', 'b', 'c', 'd');
      await p.pass(1000);
      expect(await p.bodies('far')).toEqual(['a', 'b', 'c', 'd']);
    });
  });

  it('are waited for by `outboxesDelivered` while they are still being read', async () => {
    const p = await Partitions.open({ peekBytesMax: 0 });
    await Promise.all([p.queue('q', 1, deadLettersTo({ route: 'r:' })), p.log('log', 2)]);
    p.at(1).registerRouter('r', () => [{ channel: named('log'), toLog: true }]);
    await p.at(1).send([message('q', 'a')], { form: 'send' });
    void p.at(1).settle({ tokens: await p.take('q'), settlement: { kind: 'reject' } });
    await p.at(1).outboxesDelivered();
    expect(p.at(2).logStats(named('log'))?.events).toBe(1);
  });

  it('are found in the outbox even if they are still being written', async () => {
    const p = await Partitions.open();
    await Promise.all([p.queue('q', 1, deadLettersTo('dead')), p.queue('dead', 2)]);
    await p.at(1).send([message('q', 'a')], { form: 'send' });
    p.link = CUT;
    void p.at(1).settle({ tokens: await p.take('q'), settlement: { kind: 'reject' } });
    expect(await p.at(1).hasOutboxMessageFor(named('dead'))).toBe(true);
  });

  it('result from refused sends, overflow and expiry', async () => {
    const p = await Partitions.open();
    await p.queue('door', 1, { ...deadLettersTo('dead'), maxLength: 1, overflow: 'reject-dead-letter' });
    await p.queue('head', 1, { ...deadLettersTo('dead'), maxLength: 1, messageTtlMs: 100 });
    await p.queue('dead', 2);
    await p.at(1).send([message('door', 'stays'), message('door', 'refused')], { form: 'send' });
    expect(await p.bodies('dead')).toEqual(['refused']);
    await p.at(1).send([message('head', 'dropped'), message('head', 'expired')], { form: 'send' });
    await p.pass();
    expect(await p.bodies('dead')).toEqual(['refused', 'dropped']);
    // The dropped message has kept its expiry time.
    await p.pass(1000);
    expect(await p.bodies('dead')).toEqual(['refused', 'expired']);
  });

  it.each([0, 1])(
    'create a missing target queue on the controller partition, from partition %i',
    async (from) => {
      const p = await Partitions.open();
      await p.queue('q', from, deadLettersTo('dead'));
      await reject(p, 'q', 'a', 'b');
      expect([p.queues.get('dead')?.partition, await p.bodies('dead')]).toEqual([0, ['a', 'b']]);
      expect(p.at(1).queues('dead')).toEqual([]);
    },
  );

  it('follow the catalog, not a queue that is still here; a move to a deleted one is refused', async () => {
    const p = await Partitions.open();
    await Promise.all([p.queue('q', 1, deadLettersTo('dead')), p.queue('dead', 1)]);
    p.queues.delete('dead');
    await p.at(1).send([message('q', 'a')], { form: 'send' });
    const tokens = await p.take('q');
    const moved = p.at(1).settle({ tokens, settlement: { kind: 'move', channel: named('dead') } });
    await expect(moved).rejects.toMatchObject({ kind: 'not-found' });
    await p.queue('dead', 2);
    await p.at(1).settle({ tokens, ...REJECT });
    expect([await p.bodies('dead'), p.at(1).queueStats(named('dead'))?.ready]).toEqual([['a'], 0]);
  });

  it('wait for a queue that is placed here but not created yet, and are not overtaken', async () => {
    const p = await Partitions.open();
    await p.queue('q', 1, deadLettersTo('dead'));
    p.queues.set('dead', { partition: 1, settings: DEFAULT_QUEUE_SETTINGS });
    void reject(p, 'q', 'a');
    await p.pass(300);
    expect([p.at(1).queues('dead'), p.at(1).stats().outboxMessages]).toEqual([[], 1]);
    await p.queue('dead', 1);
    void reject(p, 'q', 'b');
    await p.pass(1000);
    expect(await p.bodies('dead')).toEqual(['a', 'b']);
  });
});

describe('an outbox message whose channel has changed in transit', () => {
  it('is forwarded to a third partition, or dropped if its channel is deleted', async () => {
    const p = await Partitions.open();
    await Promise.all([p.queue('moved', 2), p.queue('gone', 2), p.queue('stays', 2), p.log('log', 2)]);
    p.link = CUT;
    const messages = [message('moved', 'a'), message('gone', 'b'), message('stays', 'c')];
    void p.at(1).send(messages, { form: 'send', append: [message('log', 'e')] });
    await p.pass();
    p.queues.delete('gone');
    await Promise.all([p.queue('moved', 0), p.log('log', 0)]);
    p.link = WORKING;
    await p.pass(100);
    const found = await Promise.all(['moved', 'stays', 'log'].map((name) => p.bodies(name)));
    expect(found).toEqual([['a'], ['c'], ['e']]);
    expect([p.at(2).stats().messages, p.at(1).stats().outboxMessages]).toEqual([1, 0]);
  });

  it('is forwarded to the controller when its queue must be created', async () => {
    const p = await Partitions.open();
    await p.queue('q', 1, deadLettersTo('dead'));
    p.queues.set('dead', { partition: 1, settings: DEFAULT_QUEUE_SETTINGS });
    void reject(p, 'q', 'a');
    await p.pass();
    p.queues.delete('dead');
    await p.pass(100);
    expect([p.queues.get('dead')?.partition, await p.bodies('dead')]).toEqual([0, ['a']]);
  });
});

describe('a log with fan-out targets elsewhere', () => {
  it('gives them their copies as routed, with the id of the event and without its delay', async () => {
    const p = await Partitions.open();
    await Promise.all([p.log('log', 1), p.queue('near', 1), p.queue('far', 2), p.queue('some', 2, GROUPS)]);
    p.aliases.set('alias', 'some');
    p.at(1).setFanOut(named('log'), [
      { queue: named('far') },
      { queue: named('near') },
      { queue: named('alias'), route: (_, sequence) => (sequence === 2 ? named('alias.g.k') : undefined) },
    ]);
    const large = 'b'.repeat(50_000);
    const events = [message('log', 'a', { policy: { delayMs: 999 } }), message('log', large)];
    const ids = (await p.at(1).append(events)).map(({ id }) => id);
    for (const partition of [1, 2]) expect(p.leader(partition).journal.stats().bytes).toBeLessThan(60_000);
    for (const name of ['near', 'far'])
      expect((await p.take(name)).map((one) => one.message.id)).toEqual(ids);
    expect((await p.take('some')).map((one) => [one.channel, one.message.id])).toEqual([
      ['some.g.k', ids[1]],
    ]);
  });

  it('cannot rewind them', async () => {
    const p = await Partitions.open();
    await Promise.all([p.log('log', 1), p.queue('far', 2)]);
    const [queue, log] = [named('far'), named('log')];
    for (const broker of [p.at(1), p.at(2)]) {
      expect(() => broker.copiesLeft(queue, log)).toThrow(expect.objectContaining({ kind: 'precondition' }));
      const rewound = broker.rewind({ queue, log, wants: () => true, keeps: () => true, restoreMax: 1 });
      await expect(rewound).rejects.toMatchObject({ kind: 'precondition' });
    }
  });

  it('returns the results of an append to local and remote logs in the order of its events', async () => {
    const p = await Partitions.open();
    await Promise.all([p.log('near', 1), p.log('far', 2)]);
    const results = await p.at(1).append(['far', 'near', 'far', 'near'].map((log) => message(log, log)));
    expect(results.map(({ sequence }) => sequence)).toEqual([0, 1, 0, 2]);
    const read = await p.at(2).readLog({ channel: named('far'), fromSequence: 1, max: 9 });
    expect(read.map((event) => event.message.id)).toEqual([results[0]?.id, results[2]?.id]);
  });
});
