import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

/** The heap's growth in per cent: at the start, and each time that these collections have set it. */
function growthAfter(collections: readonly ('minor' | 'major')[], heapMiB = 16): number[] {
  const script = `
    import { syncBuiltinESMExports } from 'node:module';
    import { setImmediate as nextTurn } from 'node:timers/promises';
    import v8 from 'node:v8';
    const { growWithUse } = await import(${JSON.stringify(new URL('v8-settings.ts', import.meta.url).href)});
    v8.setFlagsFromString = console.log;
    v8.getHeapSpaceStatistics = () => [{ space_name: 'old_space', space_used_size: ${heapMiB} << 20 }];
    syncBuiltinESMExports();
    performance.now = () => 0;
    gc();
    growWithUse();
    for (const type of ${JSON.stringify(collections)}) {
      if (type === 'major') gc();
      else gc({ type });
      for (let turn = 0; turn < 5; turn++) await nextTurn();
    }`;
  const flags = ['--expose-gc', '--no-incremental-marking', '--input-type=module'];
  const output = execFileSync(process.execPath, [...flags, '--eval', script], { encoding: 'utf8' });
  return (output.match(/(?<=heap-growing-percent=)\d+/g) ?? []).map(Number);
}

it('starts with the same flags whatever the size of the heap, because cached code needs them', () => {
  expect(growthAfter([], 17)).toEqual([200]);
});

it('does not take collections of the young generation for heavy load', () => {
  expect(growthAfter(['minor', 'minor', 'minor'])).toEqual([200]);
});

it('gives the heap more room after the second full collection in a short time', () => {
  expect(growthAfter(['major', 'major'])).toEqual([200, 200, 600]);
});

/** The capacity of the young generation in MiB, after a load whose objects survive. V8 itself would allow 64. */
function youngMiBUnderLoad(nodeOptions: string): number {
  const script = `
    import { setImmediate as nextTurn } from 'node:timers/promises';
    import v8 from 'node:v8';
    process.execArgv = [];
    const { growWithUse } = await import(${JSON.stringify(new URL('v8-settings.ts', import.meta.url).href)});
    growWithUse({ NODE_OPTIONS: ${JSON.stringify(nodeOptions)} });
    const kept = [];
    for (let turn = 0; turn < 1500; turn++) {
      kept.push(new Array(8192).fill(turn));
      await nextTurn();
    }
    const young = v8.getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
    console.log((young.space_used_size + young.space_available_size) / 2 ** 20);`;
  const flags = ['--max-semi-space-size=64', '--input-type=module'];
  const env = { ...process.env, NODE_OPTIONS: '' };
  return Number(execFileSync(process.execPath, [...flags, '--eval', script], { encoding: 'utf8', env }));
}

it('stops the growth of the young generation at 16 MiB', () => {
  expect(Math.ceil(youngMiBUnderLoad(''))).toBe(16);
});

it("lets the young generation grow to the user's own limit", () => {
  expect(youngMiBUnderLoad('--max-semi-space-size=64')).toBeGreaterThan(16);
});

it("leaves a thread its own limit for the young generation, whatever the user's is", () => {
  const script = `
    import { Worker } from 'node:worker_threads';
    await import(${JSON.stringify(new URL('v8-settings.ts', import.meta.url).href)});
    const resourceLimits = { maxYoungGenerationSizeMb: 3, maxOldGenerationSizeMb: 100 };
    const report = "console.log(String(require('node:v8').getHeapStatistics().heap_size_limit / 2 ** 20))";
    new Worker(report, { eval: true, execArgv: [], resourceLimits });`;
  const flags = ['--max-semi-space-size=64', '--input-type=module'];
  expect(Number(execFileSync(process.execPath, [...flags, '--eval', script], { encoding: 'utf8' }))).toBe(
    103,
  );
});
