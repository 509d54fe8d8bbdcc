import { expect, it } from 'vitest';
import { Lockstep } from './lockstep.ts';

it('runs the requests of one tick through each stage together, in order', async () => {
  const lockstep = new Lockstep();
  const done: string[] = [];
  const request = async (name: string): Promise<void> => {
    await lockstep.gathered();
    done.push(`check ${name}`);
    await lockstep.step();
    done.push(`run ${name}`);
  };
  for (let turn = 0; turn < 2; turn++) {
    const first = request('a');
    // As between the reads of two sockets, all pending microtasks run.
    await new Promise((resolve) => process.nextTick(resolve));
    await Promise.all([first, request('b')]);
    expect(done.splice(0)).toEqual(['check a', 'check b', 'run a', 'run b']);
  }
});
