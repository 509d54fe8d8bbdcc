import { expect, it, vi } from 'vitest';
import { Rig } from '../../../test/support/cluster/coordinator-rig.ts';

it('a node keeps its lease when its process is descheduled between its readings of the two clocks', async () => {
  const rig = new Rig();
  const member = await rig.member('one');
  const leadership = await rig.acquire(member);
  const { clock } = member;
  vi.spyOn(clock, 'now').mockImplementationOnce(() => {
    const until = rig.time.now + 80;
    clock.pause();
    while (rig.time.step(until));
    return clock.now();
  });
  expect([leadership?.held, leadership?.held]).toEqual([true, true]);
});
