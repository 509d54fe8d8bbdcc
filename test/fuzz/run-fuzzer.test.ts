import { describe, expect, it } from 'vitest';
import { runFuzzer } from './run-fuzzer.ts';

describe('the fuzzer runner', () => {
  const run = { file: 'faulty', seed: 40, cases: 5 };

  it('reports the seed of a case that hangs', async () => {
    await expect(runFuzzer({ ...run, name: 'hangs', stalledChecksMax: 10 })).rejects.toThrow(
      /hung.*SEED=42 /,
    );
  });

  it('reports the seed of a case that exceeds the heap cap', async () => {
    await expect(runFuzzer({ ...run, name: 'fillsHeap' })).rejects.toThrow(/SEED=42 .*out of memory/s);
  });

  it('reports the seed of a case that allocates a large buffer', async () => {
    await expect(runFuzzer({ ...run, name: 'allocatesBuffer' })).rejects.toThrow(
      /SEED=42 .*One case allocated/s,
    );
  });
});
