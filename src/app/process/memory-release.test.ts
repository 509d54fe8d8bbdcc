import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { releaseMemoryAfterBursts } from './memory-release.ts';

const MIB = 1 << 20;

/** `pass` runs for some seconds at a utilization and a size, and returns what was done to the memory meanwhile. */
function watched() {
  const clock = new ManualClock();
  const state = { utilization: 0, mebibytes: 80 };
  const actions: string[] = [];
  releaseMemoryAfterBursts(clock, {
    residentBytes: () => state.mebibytes * MIB,
    utilization: () => state.utilization,
    collectGarbage: () => actions.push('collect'),
    compact: () => actions.push('compact'),
    trim: () => actions.push('trim'),
  });
  return (seconds: number, utilization: number, mebibytes: number): string[] => {
    Object.assign(state, { utilization, mebibytes });
    for (let second = 0; second < seconds; second++) clock.advance(1000);
    return actions.splice(0);
  };
}

describe('releasing memory', () => {
  it.each([
    [0, 'compact'],
    [0.3, 'collect'],
  ])('follows a burst once, when the utilization drops to %s', (utilization, second) => {
    const pass = watched();
    expect(pass(10, 0.9, 300)).toEqual(['trim']);
    expect(pass(40, utilization, 300)).toEqual(['collect', second, 'trim']);
    expect(pass(600, utilization, 300)).not.toContain('collect');
  });

  it('follows the end of a load that has dropped before, as after a warm-up', () => {
    const pass = watched();
    pass(10, 0.9, 300);
    pass(110, 0.4, 300);
    expect(pass(40, 0, 300)).toEqual(['collect', 'compact', 'trim']);
    expect(pass(600, 0, 300)).toEqual([]);
  });

  it('does nothing while the process is small', () => {
    const pass = watched();
    expect([...pass(10, 0.9, 110), ...pass(600, 0, 110)]).toEqual([]);
  });

  it.each([0.05, 0.9])('only trims, once a minute, at a steady utilization of %s', (utilization) => {
    const pass = watched();
    pass(5, utilization, 300);
    expect(pass(180, utilization, 300)).toEqual(['trim', 'trim', 'trim']);
  });

  it('trims at the next check when the process has grown much under load', () => {
    const pass = watched();
    expect([150, 160, 170].map((mebibytes) => pass(5, 0.9, mebibytes))).toEqual([['trim'], [], ['trim']]);
  });

  it('does not collect between bursts that follow each other closely', () => {
    const pass = watched();
    const actions = [1, 2, 3, 4].flatMap(() => [...pass(5, 0.9, 300), ...pass(20, 0, 300)]);
    expect(actions).not.toContain('collect');
  });

  it('follows the next burst again', () => {
    const pass = watched();
    pass(10, 0.9, 300);
    pass(40, 0, 300);
    pass(10, 0, 100);
    pass(10, 0.9, 200);
    expect(pass(40, 0, 200)).toEqual(['collect', 'compact', 'trim']);
  });

  it('closes the gaps that dead objects have left in the heap', () => {
    const script = `
      import { setTimeout as sleep } from 'node:timers/promises';
      import { thisProcess } from ${JSON.stringify(new URL('memory-release.ts', import.meta.url).href)};
      const memory = thisProcess();
      let objects = Array.from({ length: 600_000 }, (_, index) => ({ index, list: [index] }));
      memory.collectGarbage();
      objects = objects.filter((_, index) => index % 5 < 2);
      memory.compact();
      const gapBytes = () => process.memoryUsage().heapTotal - process.memoryUsage().heapUsed;
      for (let i = 0; i < 1000 && gapBytes() > ${12 * MIB}; i++) await sleep(10);
      console.log(gapBytes(), objects.length);`;
    const args = ['--input-type=module', '--eval', script];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect(stderr).not.toContain('flag');
    expect(Number.parseInt(stdout, 10), stderr).toBeLessThanOrEqual(12 * MIB);
  });

  it('returns freed buffers to the operating system, even between buffers that are still in use', () => {
    const script = `
      import { thisProcess } from ${JSON.stringify(new URL('memory-release.ts', import.meta.url).href)};
      const memory = thisProcess();
      let buffers = Array.from({ length: 4000 }, () => Buffer.alloc(32 << 10, 1));
      const peak = memory.residentBytes();
      buffers = buffers.filter((_, index) => index % 500 === 499);
      for (let i = 0; i < 3; i++) memory.collectGarbage();
      memory.trim();
      console.log(peak - memory.residentBytes(), buffers.length);`;
    const args = ['--input-type=module', '--eval', script];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect(stdout, stderr).toMatch(/ 8\n$/);
    // Other systems decide for themselves when free pages stop counting as resident.
    if (process.platform === 'linux') expect(Number.parseInt(stdout, 10)).toBeGreaterThan(80 * MIB);
  });

  it('prints no warning of its own when it returns memory, and hides no other', () => {
    const script = `
      import { thisProcess } from ${JSON.stringify(new URL('memory-release.ts', import.meta.url).href)};
      process.emitWarning('before', 'ExperimentalWarning');
      thisProcess().trim();
      process.emitWarning('after', 'ExperimentalWarning');`;
    const args = ['--input-type=module', '--eval', script];
    const { stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    expect(stderr.match(/(?<=Warning: ).*/g)).toEqual(['before', 'after']);
  });
});
