import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { LISTED_MAX, RETRY_MS, SkippedDeclarations } from './skipped-declarations.ts';

function leader() {
  const state = { leads: true, logged: 0 };
  const clock = new ManualClock();
  const log = { ...silentLog, error: () => (state.logged += 1) };
  const skipped = new SkippedDeclarations({ leads: () => state.leads, changed: () => undefined, clock, log });
  return { state, clock, skipped };
}

const failing = (place: string, reason = 'no') => ({ place, apply: () => Promise.reject(new Error(reason)) });

describe("the declarations of the controller's leader", () => {
  it('are tried again at growing intervals, and logged once', async () => {
    const { state, clock, skipped } = leader();
    const began = clock.now();
    const seconds: number[] = [];
    const apply = async (): Promise<void> => {
      if (seconds.push((clock.now() - began) / 1000) < 8) throw new Error('not yet');
    };
    await skipped.apply([{ place: 'a', apply }]);
    skipped.startRetries();
    for (let ms = 0; ms < 5 * RETRY_MS.max; ms += RETRY_MS.first) {
      clock.advance(RETRY_MS.first);
      await nextTurn();
    }
    expect(seconds).toEqual([0, 1, 3, 7, 15, 31, 61, 91]);
    expect([state.logged, skipped.status('self', []), skipped.about(), clock.pending]).toEqual([
      1,
      undefined,
      {},
      0,
    ]);
  });

  it('are not skipped by a node that has lost the leadership', async () => {
    const { state, skipped } = leader();
    state.leads = false;
    await expect(skipped.apply([failing('a')])).rejects.toThrow('a: no');
    expect(skipped.status('self', [])).toBeUndefined();
  });

  it('are listed once each, without the passwords in their reasons', async () => {
    const { skipped } = leader();
    await skipped.apply([failing('a', 'amqp://ann:secret@far is not allowed'), failing('a')]);
    const declarations = [{ place: 'a', reason: 'amqp://********@far is not allowed' }];
    expect(skipped.status('self', [])).toEqual({ node: 'self', count: 1, declarations });
  });

  it('are counted in full, but listed only up to a limit, which is small in a heartbeat', async () => {
    const { skipped } = leader();
    const count = LISTED_MAX + 1;
    await skipped.apply(Array.from({ length: count }, (_, i) => failing(`q${i}`, 'é'.repeat(1000))));
    expect(skipped.status('self', [])?.declarations).toHaveLength(LISTED_MAX);
    const about = skipped.about();
    expect(Buffer.byteLength(JSON.stringify(about))).toBeLessThan(1024);
    expect(leader().skipped.status('other', [{ id: 'self', about }])).toMatchObject({
      node: 'self',
      count,
      declarations: [{ place: 'q0' }],
    });
  });
});
