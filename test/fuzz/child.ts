// Runs the cases of one fuzzer. Started by `runFuzzer`, which reads the seed of the current case from the progress file.
import { ok } from 'node:assert/strict';
import { openSync, writeSync } from 'node:fs';
import { stallSlices } from '../support/harness/stalls.ts';
import { WITH_STALLS } from '../support/harness/switches.ts';
import { Mutator, type FuzzCase } from './mutator.ts';

/** Buffers lie outside the heap, so its cap misses an allocation of whatever length the input declares. */
const CASE_BUFFER_BYTES_MAX = 8 * 2 ** 20;
const RETAINED_BUFFER_BYTES_MAX = 64 * 2 ** 20;

const [file = '', name = '', firstSeed, cases, progressPath = ''] = process.argv.slice(2);
const fuzzCase = ((await import(`./${file}.ts`)) as Record<string, FuzzCase | undefined>)[name];
ok(fuzzCase, `${file}.ts does not export ${name}`);
const progress = openSync(progressPath, 'r+');
const bufferBytes = (): number => process.memoryUsage().arrayBuffers;
const allowStalls = WITH_STALLS ? stallSlices() : undefined;

let accepted = 0;
let before = bufferBytes();
for (let index = 0; index < Number(cases); index++) {
  const seed = Number(firstSeed) + index;
  writeSync(progress, String(seed), 0);
  allowStalls?.();
  if (await fuzzCase(new Mutator(seed))) accepted++;
  const allocated = bufferBytes() - before;
  ok(allocated <= CASE_BUFFER_BYTES_MAX, `One case allocated ${allocated} bytes of buffers`);
  before += allocated;
  if (before > RETAINED_BUFFER_BYTES_MAX) {
    // The second collection waits until the first has freed its buffers.
    gc?.();
    gc?.();
    before = bufferBytes();
    ok(before <= RETAINED_BUFFER_BYTES_MAX, `The cases retain ${before} bytes of buffers`);
  }
}
console.log(accepted);
