import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { Attempts } from './attempts.ts';
import { AUDIT_LIMITS, AuditLog } from './audit.ts';

const HERE = { protocol: 'api', address: '192.0.2.1' };

it('merges repeats, and keeps changes through a flood of refusals', async () => {
  const clock = new ManualClock();
  const info = vi.fn();
  const audit = new AuditLog(clock, { ...silentLog, info });
  for (const what of ['create a', 'delete a', 'create a', 'create a'])
    audit.record('resource', 'ann', HERE, what);
  for (let i = 0; i < 5_000; i++) audit.record('denied', 'eve', HERE, `${i}`.padEnd(1_000));
  const { entries } = await audit.list({ search: '', max: Infinity });
  expect(entries.slice(AUDIT_LIMITS.entriesMax).map(({ detail, count }) => `${detail} ${count}`)).toEqual([
    'create a 2',
    'delete a 1',
    'create a 1',
  ]);
  expect(entries[0]?.detail).toHaveLength(AUDIT_LIMITS.textCharsMax);
  clock.advance(1_000);
  audit.record('denied', 'eve', HERE);
  expect(info).toHaveBeenLastCalledWith(
    'audit',
    expect.objectContaining({ skipped: 5_000 - AUDIT_LIMITS.linesPerSecondMax }),
  );
});

it("delays one address's repeated failures, and forgets them after a minute", async () => {
  const clock = new ManualClock();
  const after = vi.spyOn(clock, 'after');
  const attempts = new Attempts(new AuditLog(clock, undefined), clock, () => true);
  const refusals = Array.from({ length: 40 }, () => attempts.failed('ann', HERE));
  await attempts.failed('ann', { ...HERE, address: '192.0.2.2' });
  clock.advance(60_000);
  await Promise.all([...refusals, attempts.failed('ann', HERE)]);
  expect(after.mock.calls.map(([ms]) => ms)).toEqual(
    Array.from({ length: 30 }, (_, i) => Math.min(100 * (i + 1), 2_000)),
  );
});
