import { describe, expect, it, vi } from 'vitest';
import { CUT, message, named, Partitions, WORKING } from '../../../test/support/core/peer-brokers.ts';
import { channelNameProblem } from '../channel-name.ts';
import type { SendResult } from '../queue-types.ts';
import { decodeBatch } from './outbox-messages.ts';
import { BATCH_BYTES_MAX, BATCH_MESSAGES_MAX } from './outbox.ts';
import { DELIVERY_WAIT_MS } from './outboxes.ts';

const GROUPS = { subChannelMarks: ['.g.'] };

describe('a send with messages for another partition', () => {
  it('delivers them like local ones, with the id and the times that the sender was given', async () => {
    const p = await Partitions.open();
    const settings = { ...GROUPS, maxPriority: 5, messageTtlMs: 9000, orderedDelayMsMax: 300 };
    await p.queue('near', 1, settings);
    await p.queue('far', 2, settings);
    p.aliases.set('alias', 'far');
    const more = {
      tags: new Map([['k', 'v']]),
      origin: { protocol: 'x', bytes: Buffer.from('origin') },
      priority: 9,
      policy: { delayMs: 500, expirationMs: 4000, maxReceiveCount: 3 },
    };
    const sent = await p
      .at(1)
      .send([message('near.g.a', 'm', more), message('alias.g.a', 'm', more)], { form: 'send' });
    const [here, there] = sent as [SendResult, SendResult];
    const { enqueuedAt, expiresAt, delayedTo } = here;
    expect(there).toMatchObject({ ok: true, sequence: 0, enqueuedAt, expiresAt, delayedTo });
    expect(there.channel).toBe('far.g.a');
    await p.pass(300);
    const [far] = await p.take('far');
    expect(far).toMatchObject({ channel: 'far.g.a', enqueuedAt, expiresAt, delayedTo, maxReceiveCount: 3 });
    const { id, hasOwnId, tags, origin, priority } = far?.message ?? {};
    expect([id, hasOwnId, tags, priority]).toEqual([there.id, false, more.tags, 9]);
    expect([far?.reRoutedFrom, Buffer.from(origin?.bytes ?? []).toString()]).toEqual(['', 'origin']);
  });

  it('keeps priorities and the dedup window of the target, over its restart too', async () => {
    const p = await Partitions.open();
    await p.queue('q', 2, { maxPriority: 3, dedupWindowMs: 60_000 });
    const twice = message('q', 'once', { dedupId: 'd' });
    const [first] = await p
      .at(1)
      .send([twice, twice, message('q', 'urgent', { priority: 2 })], { form: 'send' });
    await p.crash(2);
    await p.at(1).send([twice], { form: 'send' });
    expect(await p.bodies('q')).toEqual(['urgent', 'once']);
    expect(await p.at(2).send([twice], { form: 'send' })).toMatchObject([
      { duplicate: true, id: (first as SendResult).id },
    ]);
  });

  it('writes them, its events and its acknowledgements in one entry, or nothing', async () => {
    const p = await Partitions.open();
    await Promise.all([p.queue('in', 1), p.queue('out', 2), p.log('near', 1), p.log('far', 0)]);
    await p.at(1).send([message('in', 'job')], { form: 'send' });
    const options = {
      form: 'move',
      allOrNothing: false,
      onlyAsLeader: false,
      acks: await p.take('in'),
      append: [message('far', 'e1'), message('near', 'e2')],
    } as const;
    const refused = await p
      .at(1)
      .send([message('out', 'a'), message('none', 'b')], { ...options, allOrNothing: true });
    expect(refused.map(({ ok }) => ok)).toEqual([false, false]);
    await p.pass();
    const { journal } = p.leader(1);
    journal.faults.holdCommits = true;
    const before = journal.stats().entries;
    const sent = p.at(1).send([message('out', 'result')], options);
    await p.pass();
    expect(await p.bodies('out')).toEqual([]);
    // The other one opens the outbox for the controller.
    expect(journal.stats().entries - before).toBe(2);
    journal.commit();
    await sent;
    const found = await Promise.all(['out', 'near', 'far'].map((name) => p.bodies(name)));
    expect(found).toEqual([['result'], ['e2'], ['e1']]);
    expect(p.at(1).queueStats(named('in'))).toMatchObject({ inFlight: 0, ready: 0 });
  });

  it('stores and carries the content of copies once, and they have one id', async () => {
    const p = await Partitions.open();
    const names = ['a', 'b', 'c', 'd'];
    for (const name of names) await p.queue(name, name === 'b' ? 1 : 2);
    const first = message('a', 'x'.repeat(50_000));
    const copies = names.slice(1).map((name) => ({ ...first, channel: named(name), copyOf: first }));
    const sent = (await p.at(1).send([first, ...copies], { form: 'send' })) as SendResult[];
    for (const partition of [1, 2]) expect(p.leader(partition).journal.stats().bytes).toBeLessThan(60_000);
    await p.crash(2);
    const got = await Promise.all(names.map(async (name) => (await p.take(name))[0]?.message));
    expect(got.map((one) => one?.body.length)).toEqual([50_000, 50_000, 50_000, 50_000]);
    expect(new Set([...got, ...sent].map((one) => one?.id)).size).toBe(1);
  });

  it('delivers the largest batch in order, in parts of limited size', async () => {
    const p = await Partitions.open({
      limits: { batchMax: 2500, messageBytesMax: 1 << 20, outboxMessagesMax: 10 },
    });
    await p.queue('q', 2);
    const sizes: number[] = [];
    p.link = (arrive, { bytes }) => (sizes.push(decodeBatch(bytes).outboxMessages.length), arrive());
    const bodies = Array.from({ length: 2500 }, (_, i) =>
      i === 1 ? 'x'.repeat(BATCH_BYTES_MAX * 2) : String(i),
    );
    await p.at(1).send(
      bodies.map((body) => message('q', body)),
      { form: 'send' },
    );
    expect(sizes).toEqual([1, 1, BATCH_MESSAGES_MAX, BATCH_MESSAGES_MAX, 498]);
    expect(await p.bodies('q')).toEqual(bodies);
  });

  it('reaches in-memory queues, and refuses an invalid channel name', async () => {
    const p = await Partitions.open();
    await p.queue('q', 0, { ...GROUPS, durable: false });
    const sent = await p.at(1).send([message('q.g.a b', 'bad'), message('q', 'good')], { form: 'send' });
    expect(sent).toMatchObject([{ error: { kind: 'invalid-argument' } }, { ok: true }]);
    expect(await p.bodies('q')).toEqual(['good']);
  });

  it('lets a full queue refuse them on arrival, and dead-letter them by its settings', async () => {
    const p = await Partitions.open();
    const deadLetter = { target: { channel: named('dead') }, reasons: ['overflow'] } as const;
    await p.queue('q', 2, { maxLength: 1, overflow: 'reject-dead-letter', deadLetter });
    await p.queue('strict', 2, { maxLength: 1, overflow: 'reject', deadLetter });
    await p.queue('dead', 1);
    await p.at(0).send(
      ['q', 'strict'].flatMap((name) => [message(name, 'a'), message(name, name)]),
      { form: 'send' },
    );
    await p.pass();
    const found = await Promise.all(['q', 'strict', 'dead'].map((name) => p.bodies(name)));
    expect(found).toEqual([['a'], ['a'], ['q']]);
  });

  it.each([{ maxLength: 2 }, { maxLengthBytes: 2 }])(
    'gives their sender the outcomes of one node with %o',
    async (limit) => {
      const p = await Partitions.open();
      await p.queue('near', 0, { ...limit, overflow: 'reject' });
      await p.queue('far', 2, { ...limit, overflow: 'reject' });
      await p.queue('other', 2);
      for (const name of ['near', 'far']) {
        const outcomes = await p
          .at(0)
          .send([...['a', 'b', 'c'].map((body) => message(name, body)), message('other', name)], {
            form: 'send',
          });
        const refusal = { ok: false, error: { kind: 'limit', message: `Queue '${name}' is full` } };
        expect(outcomes).toMatchObject([{ ok: true }, { ok: true }, refusal, { ok: true }]);
        expect(await p.bodies(name)).toEqual(['a', 'b']);
      }
      expect([await p.bodies('other'), p.at(0).outboxMessages]).toEqual([['near', 'far'], 0]);
    },
  );

  it('makes a full queue keep a batch that was accepted as a whole', async () => {
    const p = await Partitions.open();
    await p.queue('q', 2, { maxLength: 1, overflow: 'reject' });
    const outcomes = await p
      .at(0)
      .send([message('q', 'a'), message('q', 'b')], { form: 'send', allOrNothing: true });
    expect(outcomes).toMatchObject([{ ok: true }, { ok: true }]);
    expect(await p.bodies('q')).toEqual(['a', 'b']);
  });

  it.each([
    ['rejects', { overflow: 'reject' }],
    [
      'has an unknown dead-letter route',
      { overflow: 'reject-dead-letter', deadLetter: { target: { route: 'r:' }, reasons: ['overflow'] } },
    ],
  ] as const)('makes a full queue that %s keep them once their sender is answered', async (_, settings) => {
    const p = await Partitions.open();
    await p.queue('q', 2, { maxLength: 1, ...settings });
    p.link = CUT;
    const sent = p.at(0).send([message('q', 'a'), message('q', 'b')], { form: 'send' });
    await p.pass();
    await p.pass(DELIVERY_WAIT_MS + 100);
    expect(await sent).toMatchObject([{ ok: true }, { ok: true }]);
    p.link = WORKING;
    await p.pass(1000);
    expect(await p.at(0).send([message('q', 'c')], { form: 'send' })).toMatchObject([{ ok: false }]);
    expect(await p.bodies('q')).toEqual(['a', 'b']);
  });
});

describe('an unreachable partition', () => {
  it('gets no further transfer for a queue that drops its oldest messages', async () => {
    const p = await Partitions.open();
    await p.queue('far', 2, { maxLength: 1 });
    const transfer = (body: string) =>
      p.at(1).send([message('far', body)], {
        form: 'log-transfer',
        allOrNothing: false,
        mayDrop: [],
        positions: [],
      });
    p.link = CUT;
    const sent = transfer('a');
    await p.pass();
    await p.pass(DELIVERY_WAIT_MS + 100);
    expect(await sent).toMatchObject([{ ok: true }]);
    await expect(transfer('b')).rejects.toMatchObject({ kind: 'unavailable' });
    p.link = WORKING;
    await p.pass(1000);
    expect(await p.bodies('far')).toEqual(['a']);
    expect(await transfer('b')).toMatchObject([{ ok: true }]);
  });

  it('delays only the senders that have outbox messages for it, and for a limited time', async () => {
    const p = await Partitions.open();
    await Promise.all([p.queue('near', 1), p.queue('home', 0), p.queue('far', 2)]);
    expect(p.at(1).outboxesDelivered()).toBeUndefined();
    p.link = (arrive, batch) => (batch.to === 2 ? CUT : WORKING)(arrive, batch);
    const ended: string[] = [];
    void p
      .at(1)
      .send([message('far', 'a')], { form: 'send' })
      .then(() => ended.push('send'));
    void p
      .at(1)
      .outboxesDelivered()
      ?.then(() => ended.push('wait'));
    await p.at(1).send([message('near', 'b'), message('home', 'c')], { form: 'send' });
    await p.pass(DELIVERY_WAIT_MS - 100);
    expect(ended).toEqual([]);
    await p.pass(200);
    expect(ended.sort()).toEqual(['send', 'wait']);
    expect(p.at(1).stats()).toMatchObject({ outboxMessages: 1, messages: 1, queues: 1, subChannels: 0 });
    p.link = WORKING;
    await p.pass(500);
    expect([await p.bodies('far'), p.at(1).stats().outboxMessages]).toEqual([['a'], 0]);
    expect([p.at(1).queues(''), p.at(2).logs(''), p.at(2).stats().logs]).toEqual([['near'], [], 0]);
    expect(channelNameProblem(';outbox.2')).toBeDefined();
  });

  it('delays no sender once the broker drains', async () => {
    const p = await Partitions.open();
    await p.queue('far', 2);
    p.link = CUT;
    const sent = p.at(1).send([message('far', 'a')], { form: 'send' });
    await p.pass();
    p.at(1).drain();
    expect(await sent).toMatchObject([{ ok: true }]);
    p.link = WORKING;
    await p.pass(1000);
    expect(await p.bodies('far')).toEqual([]);
  });

  it('fills its outbox, after which sends are refused but dead letters are not', async () => {
    const p = await Partitions.open({ limits: { outboxMessagesMax: 2 } });
    const deadLetter = { target: { channel: named('far') }, reasons: ['rejected'] } as const;
    await Promise.all([p.queue('near', 1, { deadLetter }), p.queue('far', 2), p.log('l', 1), p.log('fl', 2)]);
    p.at(1).setFanOut(named('l'), [{ queue: named('far') }]);
    p.leader(2).journal.faults.lowSpace = true;
    void p.at(1).send([message('far', 'a'), message('far', 'b')], { form: 'send' });
    await p.pass();
    const full = { kind: 'unavailable' };
    await expect(
      p.at(1).send([message('near', 'x'), message('far', 'x')], { form: 'send' }),
    ).rejects.toMatchObject(full);
    await expect(p.at(1).send([], { form: 'send', append: [message('fl', 'x')] })).rejects.toMatchObject(
      full,
    );
    await expect(p.at(1).append([message('l', 'x')])).rejects.toMatchObject(full);
    await p.at(1).send([message('near', 'c')], { form: 'send' });
    await p.at(1).settle({ tokens: await p.take('near'), settlement: { kind: 'reject' } });
    // The outbox drains during the alarm, as soon as there is room for moves.
    p.leader(2).journal.faults.moveRoomBytes = 1000;
    await p.pass(1000);
    expect([await p.bodies('far'), await p.bodies('l')]).toEqual([['a', 'b', 'c'], []]);
  });
});

describe('partitions of one cluster', () => {
  it('mint different ids for the first messages of their first channels', async () => {
    const p = await Partitions.open();
    const ids: string[] = [];
    for (const at of [0, 1, 2]) {
      await Promise.all([p.queue(`q${at}`, at), p.log(`l${at}`, at)]);
      await p.restart(at);
      const [sent] = (await p.at(at).send([message(`q${at}`, 'm')], { form: 'send' })) as [SendResult];
      const [appended] = await p.at(at).append([message(`l${at}`, 'e')]);
      const [event] = await p.at(at).readLog({ channel: named(`l${at}`), fromSequence: 1, max: 1 });
      expect([(await p.take(`q${at}`))[0]?.message.id, event?.message.id]).toEqual([sent.id, appended?.id]);
      ids.push(sent.id.slice(0, 8), appended?.id.slice(0, 8) ?? '');
    }
    expect(ids).toEqual(['00000001', '00000002', '01000001', '01000002', '02000001', '02000002']);
  });

  it('share the memory watermark of their node, and each reports its own memory', async () => {
    const p = await Partitions.open({ limits: { memoryBytesMax: 100_000 } });
    await p.queue('q', 1);
    const own = p.at(1).memoryBytes;
    const other = { memoryBytes: 100_001 - own, holdings: () => [] };
    p.accounts[1]?.stored.add(other);
    await expect(p.at(1).send([message('q', 'm')], { form: 'send' })).rejects.toMatchObject({
      kind: 'unavailable',
    });
    expect([p.at(1).resourceAlarms(), p.at(1).stats().memoryBytes]).toEqual([['memory'], own]);
    other.memoryBytes--;
    expect(await p.at(1).send([message('q', 'm')], { form: 'send' })).toMatchObject([{ ok: true }]);
  });
});

describe('a message whose queue is deleted while it is on its way', () => {
  async function onItsWay() {
    const p = await Partitions.open();
    for (const name of ['going', 'staying']) await p.queue(name, 2);
    p.link = CUT;
    const sending = p.at(1).send([message('going', 'a'), message('staying', 'b')], { form: 'send' });
    await p.pass();
    return { p, sending, countDrops: vi.spyOn(p.events, 'countDrops') };
  }

  it.each([
    ['answers', WORKING],
    ['is silent', CUT],
  ])('is refused to its waiting sender if the target %s', async (_, link) => {
    const { p, sending, countDrops } = await onItsWay();
    p.queues.delete('going');
    p.link = link;
    await p.pass(DELIVERY_WAIT_MS);
    expect(await sending).toMatchObject([{ ok: false, error: { kind: 'not-found' } }, { ok: true }]);
    p.link = WORKING;
    await p.pass(1000);
    expect([await p.bodies('staying'), countDrops.mock.calls]).toEqual([['b'], [['deleted', 1]]]);
  });

  it('goes with the queue if it was confirmed before', async () => {
    const { p, sending, countDrops } = await onItsWay();
    await p.pass(DELIVERY_WAIT_MS);
    expect(await sending).toMatchObject([{ ok: true }, { ok: true }]);
    p.queues.delete('going');
    p.link = WORKING;
    await p.pass(1000);
    expect([await p.bodies('staying'), countDrops.mock.calls]).toEqual([['b'], [['deleted', 1]]]);
  });
});
