import { describe, expect, it } from 'vitest';
import { message, named, Partitions } from '../../../../test/support/core/peer-brokers.ts';
import type { BrowsedMessage, BrowsePage, MessageState, TakeOrder, TakeOutcome } from '../../browse-types.ts';
import { LONGEST_PAUSE_MS } from '../../outbox/outbox.ts';

const channel = named('q');
const text = ({ message: { body } }: BrowsedMessage): string => Buffer.from(body).toString();

async function browse(p: Partitions, state: MessageState = 'ready', max = 100): Promise<BrowsedMessage[]> {
  const all: BrowsedMessage[] = [];
  for (let after: number | undefined = 0; after !== undefined;) {
    const page: BrowsePage = await p
      .of('q')
      .browse({ channel, select: { state, after }, max, maxBytes: Infinity });
    all.push(...page.messages);
    after = page.last;
  }
  return all;
}

function take(p: Partitions, orders: readonly TakeOrder[]): Promise<readonly TakeOutcome[]> {
  return p.of('q').take({ channel, orders, reason: 'test', client: 'operator' });
}

async function filled(options: Parameters<typeof Partitions.open>[0] = {}): Promise<Partitions> {
  const p = await Partitions.open(options);
  await Promise.all([
    p.queue('q', 1),
    p.queue('near', 1),
    p.queue('far', 2),
    p.queue('memory', 1, { durable: false }),
  ]);
  await p.at(1).send(
    ['a', 'b', 'c'].map((body) => message('q', body)),
    { form: 'send' },
  );
  return p;
}

describe('browse', () => {
  it('pages through groups and priorities in order of arrival, across gaps and among other queues', async () => {
    const p = await Partitions.open({ peekBytesMax: 0 });
    await Promise.all([p.queue('q', 1, { subChannelMarks: ['.g.'], maxPriority: 3 }), p.queue('other', 1)]);
    const numbers = Array.from({ length: 1000 }, (_, i) => i);
    await p.at(1).send(
      numbers.flatMap((i) => [
        message(`q.g.${i % 7}`, String(i), { priority: i % 4 }),
        message('other', 'x'),
      ]),
      { form: 'send' },
    );
    const isKept = (i: number): boolean => i < 5 || i % 333 === 0;
    await take(
      p,
      (await browse(p)).filter((_, i) => !isKept(i)),
    );
    expect((await browse(p, 'ready', 2)).map(text)).toEqual(numbers.filter(isKept).map(String));
    expect(p.at(1).queueStats(channel)).toMatchObject({ ready: 8, delivered: 0 });
  });

  it('tells ready, delayed and in-flight messages apart, and keeps to its byte limit', async () => {
    const p = await filled();
    await p.at(1).send([message('q', 'later', { policy: { delayMs: 1000 } })], { form: 'send' });
    await p.take('q', 1);
    const states = await Promise.all([browse(p), browse(p, 'delayed'), browse(p, 'in-flight')]);
    expect(states.map((found) => found.map(text))).toEqual([['b', 'c'], ['later'], ['a']]);
    const page = await p
      .at(1)
      .browse({ channel, select: { state: 'ready', after: 0 }, max: 10, maxBytes: 1 });
    expect([page.messages.map(text), page.last]).toEqual([['b'], 2]);
  });
});

describe('a move of leased messages', () => {
  it.each(['near', 'far'])('keeps them in one group when it names the group: to %s', async (to) => {
    const p = await Partitions.open();
    const settings = { subChannelMarks: ['.g.'] };
    await Promise.all([p.queue('q', 1, settings), p.queue(to, to === 'near' ? 1 : 2, settings)]);
    await p.at(1).send(
      ['a', 'b'].map((body) => message('q.g.x', body)),
      { form: 'send' },
    );
    const settlement = { kind: 'move', channel: named(`${to}.g.x`) } as const;
    await p.at(1).settle({ tokens: await p.take('q'), settlement, durable: true });
    expect((await p.of(to).peek(named(to), 10)).map((one) => one.channel)).toEqual([
      `${to}.g.x`,
      `${to}.g.x`,
    ]);
  });
});

describe('take', () => {
  it('leaves alone what a consumer holds, what is gone and what has no target', async () => {
    const p = await filled();
    const [a, b, c] = (await browse(p)) as [BrowsedMessage, BrowsedMessage, BrowsedMessage];
    await p.take('q', 1);
    const to = named('near');
    const refs = [a, b, c].map(({ sequence, enqueuedAt }) => ({ sequence, enqueuedAt, to }));
    const [held, missing, moved] = refs as [TakeOrder, TakeOrder, TakeOrder];
    const [first, second] = await Promise.all([
      take(p, [held, { ...missing, enqueuedAt: 1 }, { ...missing, to: named('nowhere') }, moved]),
      take(p, [moved]),
    ]);
    expect([...first, ...second].map(({ status }) => status)).toEqual([
      'in-flight',
      'gone',
      'failed',
      'taken',
      'gone',
    ]);
    expect([await p.bodies('q'), await p.bodies('near')]).toEqual([['b'], ['c']]);
  });

  it.each([undefined, 'B'])('moves from disk to a queue in memory, with the edit %s', async (edit) => {
    const p = await filled({ peekBytesMax: 0 });
    const { sequence, enqueuedAt } = (await browse(p))[1] as BrowsedMessage;
    const replacement = edit === undefined ? undefined : { body: Buffer.from(edit) };
    await take(p, [{ sequence, enqueuedAt, to: named('memory'), replacement }]);
    expect(await p.bodies('memory')).toEqual([edit ?? 'b']);
    await p.crash(1);
    expect(await p.bodies('q')).toEqual(['a', 'c']);
  });

  const cases = ['near', 'far'].flatMap((to) => [undefined, 'B'].map((edit) => ({ to, edit })));

  it.each(cases)(
    'has the message in exactly one place after any crash: to $to, edit $edit',
    async ({ to, edit }) => {
      const endings = new Set<string>();
      // Each run keeps one more journal entry. The last one lets the call finish.
      for (const kept of [0, 1, 2, 3, 'all'] as const) {
        const p = await filled();
        const { sequence, enqueuedAt } = (await browse(p))[1] as BrowsedMessage;
        const replacement = edit === undefined ? undefined : { body: Buffer.from(edit) };
        p.leader(1).journal.faults.holdCommits = kept !== 'all';
        const taking = take(p, [{ sequence, enqueuedAt, to: named(to), replacement }]);
        if (kept === 'all') expect(await taking).toEqual([{ status: 'taken' }]);
        else await p.pass();
        await p.crash(1, kept === 'all' ? 0 : kept);
        await p.crash(2);
        await p.pass(2 * LONGEST_PAUSE_MS);
        const ending = `${(await p.bodies('q')).join('')} ${(await p.bodies(to)).join('')}`;
        if (kept === 'all') expect(ending).toBe(`ac ${edit ?? 'b'}`);
        endings.add(ending);
      }
      expect([...endings]).toEqual(['abc ', `ac ${edit ?? 'b'}`]);
    },
  );
});
