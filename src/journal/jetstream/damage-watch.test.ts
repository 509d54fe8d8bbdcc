import { describe, expect, it } from 'vitest';
import { turn } from '../../../test/support/harness/finish.ts';
import { ManualClock } from '../../base/clock.ts';
import { DamageWatch } from './damage-watch.ts';

/** Three replicas that answer in turn. `lacking` lists the servers without message 7. */
function rig(lacking: readonly string[]) {
  const clock = new ManualClock();
  const state = { lacking, areCurrent: true, reads: 0 };
  const listed = new Map<string, object>();
  const watch = new DamageWatch({
    name: 'orders',
    clock,
    problems: {
      set: (subject, one) => listed.set(subject, one),
      clear: (subject) => void listed.delete(subject),
    },
    probes: {
      isClosed: () => false,
      areAllCurrent: () => Promise.resolve(state.areCurrent),
      findLacking: (seq) => {
        const server = `n${state.reads++ % 3}`;
        return Promise.resolve(seq === 7 && state.lacking.includes(server) ? server : undefined);
      },
    },
  });
  const check = async (): Promise<object[]> => {
    clock.advance(10_000);
    await turn(clock);
    return [...listed.values()];
  };
  return { clock, state, watch, check };
}

describe('a message that one replica did not return', () => {
  const damaged = { code: 'replica-damaged', message: expect.stringContaining('server n1 ') as string };

  it('is a problem of that server while it is stopped too, and until it is repaired', async () => {
    const { clock, state, watch, check } = rig(['n1']);
    watch.report(7);
    expect(await check()).toEqual([damaged]);
    state.lacking = [];
    state.areCurrent = false;
    expect(await check()).toEqual([damaged]);
    state.areCurrent = true;
    expect(await check()).toEqual([]);
    expect(clock.pending).toBe(0);
  });

  it('is no problem if it was purged from all replicas', async () => {
    const { watch, check } = rig(['n0', 'n1', 'n2']);
    watch.report(7);
    expect(await check()).toEqual([]);
  });

  it('is not hidden by reports that lag has caused', async () => {
    const { watch, check } = rig(['n1']);
    for (const seq of [100, 101, 7, 102]) watch.report(seq);
    expect(await check()).toEqual([]);
    expect(await check()).toEqual([damaged]);
  });
});
