import { describe, expect, it } from 'vitest';
import { finish } from '../../../test/support/harness/finish.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { ManualClock } from '../../base/clock.ts';
import type { StoredMessage } from './stream.ts';
import { byVote } from './vote.ts';

const message = (text: string, bytes = 0): StoredMessage => ({
  seq: 7,
  subject: text,
  payload: Buffer.from(text.padEnd(bytes)),
});
const [RIGHT, WRONG] = [message('right'), message('wrong')];

/** `afterMs` is the replica's response time, or Infinity if it is cut off. */
interface Replica {
  readonly holds?: StoredMessage;
  readonly afterMs?: number;
}

/** Runs a vote in which a random replica answers each read. */
async function vote(shown: StoredMessage, replicas: readonly Replica[], seed = 1) {
  const [clock, random] = [new ManualClock(), randomFrom(seed)];
  const asked = { all: 0, open: 0, atOnce: 0 };
  const sample = (): Promise<StoredMessage | undefined> => {
    const { holds, afterMs = 1 } = replicas[random.below(replicas.length)] ?? {};
    asked.all += 1;
    asked.atOnce = Math.max(asked.atOnce, ++asked.open);
    return new Promise<StoredMessage | undefined>((resolve) => {
      if (afterMs < Infinity) clock.after(afterMs, () => resolve(holds));
    }).finally(() => asked.open--);
  };
  const beganAt = clock.now();
  const { subject } = await finish(clock, byVote({ stream: { sample, mayDiffer: true }, clock }, shown));
  return { subject, tookMs: clock.now() - beganAt, ...asked };
}

describe('a vote of the replicas', () => {
  it('takes one round of reads if they agree', async () => {
    expect(await vote(RIGHT, [{ holds: RIGHT }])).toMatchObject({ subject: 'right', all: 8, atOnce: 8 });
  });

  it('is skipped if they cannot differ', async () => {
    const stream = { sample: () => Promise.reject(new Error('asked')) };
    expect(await byVote({ stream, clock: new ManualClock() }, WRONG)).toBe(WRONG);
  });

  it.each([RIGHT, WRONG])(
    'follows the two that agree even if the third is fastest (first answer: $subject)',
    async (shown) => {
      const replicas = [{ holds: WRONG }, { holds: RIGHT, afterMs: 5 }, { holds: RIGHT, afterMs: 5 }];
      for (let seed = 1; seed <= 50; seed++)
        expect((await vote(shown, replicas, seed)).subject).toBe('right');
    },
  );

  it.each([
    ['is cut off', { afterMs: Infinity }],
    ['is behind', {}],
  ])('succeeds when one replica %s', async (_what, third) => {
    const { subject, tookMs } = await vote(RIGHT, [{ holds: RIGHT }, { holds: RIGHT }, third]);
    expect(subject).toBe('right');
    expect(tookMs).toBeLessThan(500);
  });

  it('asks for few large messages at once', async () => {
    const large = message('large', 512 << 10);
    expect(await vote(large, [{ holds: large }])).toMatchObject({ all: 8, atOnce: 2 });
  });

  it('rejects with unavailable when no replica returns the message', async () => {
    await expect(vote(RIGHT, [{}])).rejects.toMatchObject({ kind: 'unavailable' });
  });
});
