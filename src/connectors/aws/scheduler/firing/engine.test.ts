import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openAccess } from '../../../../../test/support/broker/access.ts';
import { ManualClock } from '../../../../base/clock.ts';
import { silentLog } from '../../../../base/log.ts';
import { MovableClock } from '../../../../base/movable-clock.ts';
import { nextTurn } from '../../../../base/turn.ts';
import { openBroker } from '../../../../core/broker.ts';
import { MemoryJournal } from '../../../../journal/memory/memory-journal.ts';
import { PROGRESS_KIND } from '../../event-model/scheduler/records.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import type { Source } from './agenda.ts';
import { Engine } from './engine.ts';
import { JUMP_OCCURRENCES_MAX } from './jumps.ts';
import { StrictMode } from '../../../../core/strict/strict-mode.ts';

const KIND = 'test.schedule';

/** An engine whose entries are periods in ms, counted from time 0. */
async function rig(periods: readonly number[]) {
  const real = new ManualClock(0);
  const clock = new MovableClock(real);
  const broker = await openBroker({ journal: new MemoryJournal(), clock: real, log: silentLog });
  await broker.change(periods.map((value, i) => ({ do: 'put', kind: KIND, key: String(i), value })));
  const seen = { steps: 0, fired: [] as string[], failing: '' };
  const source: Source = {
    kind: KIND,
    timetableOf({ value }) {
      seen.steps++;
      const period = value as number;
      return {
        revision: '',
        windowMs: 0,
        after: (time) => (Math.floor(Math.max(time, 0) / period) + 1) * period,
      };
    },
    runAsOf: () => ({ owner: undefined, needs: [] }),
    isObsolete: () => false,
    queueOf: (key) => key as ChannelName,
    async fire(occurrences) {
      if (occurrences[0]?.entry.key === seen.failing) throw new Error('refused');
      seen.fired.push(...occurrences.map(({ entry, time }) => `${entry.key}@${time}`));
    },
  };
  const warn = vi.fn();
  const engine = new Engine(
    {
      broker,
      clients: openAccess(broker).clients,
      clock,
      log: { ...silentLog, warn },
      strict: new StrictMode(false, silentLog),
    },
    [source],
  );
  const settle = async (): Promise<boolean> => {
    await nextTurn();
    while (clock.work.size > 0) await Promise.all(clock.work);
    return false;
  };
  onTestFinished(async () => {
    await engine.stop();
    await broker.close();
  });
  engine.start();
  await settle();
  const pass = (ms: number): Promise<boolean> => {
    real.advance(ms);
    return settle();
  };
  return { broker, seen, warn, pass, jump: (ms: number) => clock.advance(ms, settle) };
}

describe('the engine', () => {
  it('takes no step for 100,000 schedules while none is due, and one for the one that is', async () => {
    const { seen, pass } = await rig([3_600_000, ...Array<number>(99_999).fill(86_400_000)]);
    seen.steps = 0;
    for (let minute = 1; minute < 60; minute++) await pass(60_000);
    expect(seen.steps).toBe(0);
    await pass(60_000);
    expect(seen).toMatchObject({ steps: 1, fired: ['0@3600000'] });
  });

  it('fires only the last of the times that a pause has missed', async () => {
    const { seen, pass } = await rig([10]);
    await pass(95);
    expect(seen.fired).toEqual(['0@90']);
  });

  it("fires a jump's times up to the limit, and then the last, with a warning", async () => {
    const { seen, jump, warn } = await rig([1]);
    await jump(50_000);
    expect(seen.fired).toEqual([
      ...Array.from({ length: JUMP_OCCURRENCES_MAX }, (_, i) => `0@${i + 1}`),
      '0@50000',
    ]);
    expect(warn).toHaveBeenCalledOnce();
  });

  it('retries a schedule that fails without holding up the others, and forgets a deleted one', async () => {
    const { broker, seen, pass } = await rig([60_000, 60_000]);
    seen.failing = '0';
    await pass(60_000);
    seen.failing = '';
    await pass(5_000);
    expect(seen.fired).toEqual(['1@60000', '0@60000']);
    await broker.change([{ do: 'remove', kind: KIND, key: '0' }]);
    await pass(60_000);
    expect([seen.fired.slice(2), broker.registry.count(PROGRESS_KIND)]).toEqual([['1@120000'], 1]);
  });
});
