import { describe, expect, it } from 'vitest';
import {
  ANSWER_LOST,
  CUT,
  message,
  named,
  Partitions,
  WORKING,
} from '../../../test/support/core/peer-brokers.ts';
import { BrokerError } from '../errors.ts';
import { RecordType } from '../records/records.ts';
import { ENTRY_HEADER_BYTES } from '../ports/journal.ts';
import { LONGEST_PAUSE_MS } from './outbox.ts';

const FAILED = new BrokerError('unavailable', 'the disk failed');
const MOVE = { settlement: { kind: 'move', channel: named('q') } } as const;
const IGNORE = (): undefined => undefined;

/** Partition 1 has `from`; partition 2 has `q`, and `log`, which copies to it. */
async function made(options: Parameters<typeof Partitions.open>[0] = {}): Promise<Partitions> {
  const p = await Partitions.open(options);
  await Promise.all([p.queue('from', 1), p.queue('q', 2, { subChannelMarks: ['.g.'] }), p.log('log', 2)]);
  p.opened = (broker, partition) => {
    if (partition === 2) broker.setFanOut(named('log'), [{ queue: named('q') }]);
  };
  p.opened(p.at(2), 2);
  return p;
}

/** The outbox messages a, b (an event) and c, which are durable in their outbox and not yet delivered. */
async function waiting(options?: Parameters<typeof made>[0]): Promise<Partitions> {
  const p = await made(options);
  p.link = CUT;
  void p.at(1).send([message('q', 'a')], { form: 'send' });
  void p.at(1).send([message('q', 'c')], { form: 'send', append: [message('log', 'b')] });
  await p.pass();
  return p;
}

/** The queue's messages after recovery and after one more outbox message was sent. */
async function inTheEnd(p: Partitions): Promise<string> {
  p.link = WORKING;
  void p.at(1).send([message('q', 'z')], { form: 'send' });
  await p.pass(2 * LONGEST_PAUSE_MS);
  expect(p.at(1).stats()).toMatchObject({ outboxMessages: 0, liveBytes: 0 });
  return (await p.bodies('q')).join('');
}

const STEPS: Record<string, (p: Partitions) => Promise<void>> = {
  'before they leave': () => Promise.resolve(),
  'while the target writes them': async (p) => {
    p.leader(2).journal.faults.holdCommits = true;
    p.link = WORKING;
    await p.pass(100);
  },
  'when the answer was lost': async (p) => {
    p.link = ANSWER_LOST;
    await p.pass(100);
  },
  'before the source has written that they are gone': async (p) => {
    p.leader(1).journal.faults.holdCommits = true;
    p.link = WORKING;
    await p.pass(100);
  },
};

function goOn(p: Partitions): void {
  for (const { journal } of [p.leader(1), p.leader(2)]) {
    journal.faults.holdCommits = false;
    journal.commit();
  }
}

describe.each(Object.entries(STEPS))('outbox messages arrive once and in order: %s', (_, step) => {
  const cases = [[1], [2], [1, 2]].flatMap((sides) => [0, 1, 2].map((seed) => ({ sides, seed })));

  it.each(cases)('partitions $sides crash, with $seed unsynced entries kept', async ({ sides, seed }) => {
    const p = await waiting();
    await step(p);
    for (const deferred of sides) await p.crash(deferred, seed);
    goOn(p);
    expect([await inTheEnd(p), await p.bodies('log')]).toEqual(['abcz', ['b']]);
  });

  it.each(['crash', 'restart'] as const)('both write a checkpoint, and then %s', async (end) => {
    const p = await waiting({ peekBytesMax: 0 });
    await step(p);
    p.link = CUT;
    const { journal } = p.leader(2);
    const written = Promise.all([p.at(1).checkpoint(), p.at(2).checkpoint()]);
    await p.pass();
    // The source gets no acknowledgement for what the target commits now.
    for (const cut of p.leader(2).calls) cut();
    goOn(p);
    await written;
    expect(await journal.checkpoint()).toBeDefined();
    for (const deferred of [2, 1]) await p[end](deferred);
    expect([await inTheEnd(p), await p.bodies('log')]).toEqual(['abcz', ['b']]);
  });
});

describe('the target', () => {
  it('accepts a batch once when it arrives twice concurrently, and again from a fenced leader', async () => {
    const p = await waiting();
    let late: Uint8Array | undefined;
    p.link = async (arrive, { bytes }) => {
      late ??= bytes;
      await Promise.all([arrive(), arrive()]);
    };
    await p.pass(100);
    expect(await inTheEnd(p)).toBe('abcz');
    await p.at(2).acceptOutboxMessages(late as Uint8Array);
    expect(await p.bodies('q')).toHaveLength(4);
    await expect(p.at(2).acceptOutboxMessages(Buffer.from('no'))).rejects.toMatchObject({
      kind: 'invalid-argument',
    });
  });

  it('keeps a high-water mark for each source', async () => {
    const p = await made();
    await p.at(1).send([message('q', 'a'), message('q', 'b')], { form: 'send' });
    await p.at(0).send([message('q', 'c')], { form: 'send' });
    expect(await p.bodies('q')).toEqual(['a', 'b', 'c']);
  });

  it('rolls its high-water mark back when the entry is lost', async () => {
    const p = await waiting();
    p.leader(2).journal.faults.failNextGroup = FAILED;
    expect([await inTheEnd(p), await p.bodies('log')]).toEqual(['abcz', ['b']]);
  });

  it('stores nothing of a batch in which one message is refused', async () => {
    const p = await waiting({ limits: { messageGroupsMax: 1 } });
    await p.at(2).send([message('q.g.held', 'held')], { form: 'send' });
    void p.at(1).send([message('q.g.next', 'd')], { form: 'send' });
    const before = p.at(2).stats();
    p.link = WORKING;
    await p.pass(100);
    expect([p.at(2).stats(), await p.bodies('log')]).toEqual([before, []]);
    await p.at(2).settle({ tokens: await p.take('q'), settlement: { kind: 'ack' } });
    expect(await inTheEnd(p)).toBe('abczd');
  });
});

describe('the source', () => {
  it('delivers nothing while it does not hold leadership', async () => {
    const p = await waiting();
    p.leader(1).leadership.held = false;
    p.link = WORKING;
    await p.pass(1000);
    expect(await p.bodies('q')).toEqual([]);
    p.leader(1).leadership.held = true;
    expect(await inTheEnd(p)).toBe('abcz');
  });

  it('lets no send overtake a move of the same tick', async () => {
    const p = await made();
    await p.at(1).send([message('from', 'moved'), message('q', 'first')], { form: 'send' });
    const tokens = await p.take('from');
    const { journal } = p.leader(1);
    journal.faults.holdCommits = true;
    void p.at(1).settle({ tokens, ...MOVE });
    void p.at(1).send([message('q', 'sent')], { form: 'send' });
    for (let entries = 0; entries < 4; entries++) {
      await p.pass();
      journal.commit(1);
    }
    expect(await p.bodies('q')).toEqual(['first', 'moved', 'sent']);
  });

  it('delivers no moved message before its entry is durable', async () => {
    const p = await made();
    await p.at(1).send([message('from', 'm'), message('q', 'a')], { form: 'send' });
    const tokens = await p.take('from');
    const { journal } = p.leader(1);
    Object.assign(journal.faults, { holdCommits: true, failNextGroup: FAILED });
    void p.at(1).settle({ tokens, ...MOVE });
    await p.pass();
    journal.commit();
    await p.pass(200);
    await p.crash(1);
    await p.at(1).settle({ tokens: await p.take('from'), ...MOVE });
    expect(await inTheEnd(p)).toBe('amz');
  });

  it('never reuses the number of a transient outbox message after a crash', async () => {
    const p = await made();
    await p.at(1).send([message('q', 'a', { transient: true })], { form: 'send' });
    await p.crash(1);
    expect(await inTheEnd(p)).toBe('az');
  });
});

describe('planted bugs are detected', () => {
  it('an outbox message that is acknowledged before the target is durable is lost', async () => {
    const p = await waiting();
    p.leader(2).journal.faults.holdCommits = true;
    p.link = (arrive) => Promise.resolve(void arrive().catch(IGNORE));
    await p.pass(100);
    await p.crash(2);
    expect(await inTheEnd(p)).toBe('z');
  });

  it('a high-water mark outside the entry lets outbox messages arrive twice', async () => {
    const p = await waiting();
    const { journal } = p.leader(2);
    const append = journal.append.bind(journal);
    journal.append = (bytes, synced) => {
      const at = ENTRY_HEADER_BYTES;
      return append(
        bytes[at] === RecordType.cursor ? Buffer.from(bytes).fill(0, at + 1, at + 5) : bytes,
        synced,
      );
    };
    p.link = ANSWER_LOST;
    await p.pass(100);
    await p.crash(2);
    expect(await inTheEnd(p)).toBe('abcabcz');
  });
});
