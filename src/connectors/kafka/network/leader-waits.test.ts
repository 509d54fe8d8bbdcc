import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { channelName } from '../../../core/channel-name.ts';
import { LeaderWaits } from './leader-waits.ts';

it('waits for a slow leader, but refuses reads while there is none', async () => {
  const clock = new ManualClock();
  const leaderOf = vi.fn<() => string | undefined>(() => 'a');
  const waits = new LeaderWaits(clock, { layoutOf: () => ({ endpoints: new Map(), leaderOf }) });
  const log = channelName('log');
  const held = Promise.withResolvers<string>();
  const read = vi.fn(() => held.promise);

  const slow = waits.read(log, async () => 'slow');
  clock.advance(5_000);
  expect(await slow).toBe('slow');

  const first = waits.read(log, read);
  await new Promise(setImmediate);
  leaderOf.mockReturnValue(undefined);
  clock.advance(1_000);
  await expect(first).rejects.toMatchObject({ kind: 'unavailable' });
  await expect(waits.read(log, read)).rejects.toMatchObject({ kind: 'unavailable' });
  expect(read).toHaveBeenCalledOnce();
  expect(await waits.read(channelName('other'), async () => 'other')).toBe('other');

  held.resolve('page');
  await new Promise(setImmediate);
  expect(await waits.read(log, read)).toBe('page');
});
