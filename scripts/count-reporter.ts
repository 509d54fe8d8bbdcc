// Prints the progress, the slowest files and the failed and skipped tests, and writes the counts to the file named by POLYMQ_TEST_COUNTS for scripts/vitest.ts.
import { writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';
import type { Counts } from './counts.ts';

const SLOWEST_FILES = Number(process.env['POLYMQ_TEST_SLOWEST'] ?? 15);
const PROGRESS_EVERY_MS = 15_000;
const REASON_LENGTH_MAX = 300;

function printSlowest(modules: readonly TestModule[]): void {
  if (modules.length < 2) return;
  const slowest = modules
    .map((module) => {
      const { collectDuration, duration } = module.diagnostic();
      return { path: module.relativeModuleId, ms: collectDuration + duration };
    })
    .sort((one, other) => other.ms - one.ms)
    .slice(0, SLOWEST_FILES);
  console.log(`The ${slowest.length} slowest files, with the time to load them:`);
  for (const { path, ms } of slowest) console.log(`${(ms / 1000).toFixed(1).padStart(7)} s  ${path}`);
}

interface Failure {
  readonly message: string;
}

function reasonOf(error: Failure | undefined): string {
  return error?.message.replaceAll(/\s+/g, ' ').slice(0, REASON_LENGTH_MAX) ?? '';
}

/** .ci/run repeats the lines that begin with `Failed: ` at its end. */
function printFailure(module: TestModule, name: string, errors: readonly Failure[] = []): void {
  console.log(`Failed: ${module.relativeModuleId} > ${name}: ${reasonOf(errors[0])}`);
}

export default class CountReporter implements Reporter {
  #files = 0;
  #finished = 0;
  #printedAt = 0;

  onTestRunStart(files: readonly unknown[]): void {
    this.#files = files.length;
  }

  onTestModuleEnd(): void {
    this.#finished += 1;
    if (performance.now() - this.#printedAt < PROGRESS_EVERY_MS) return;
    this.#printedAt = performance.now();
    console.log(`${this.#finished} of ${this.#files} files after ${Math.round(this.#printedAt / 1000)} s`);
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly Failure[]): void {
    printSlowest(modules);
    const counts: Counts = { passed: 0, failed: unhandledErrors.length, skipped: 0 };
    for (const reason of new Set(unhandledErrors.map(reasonOf)))
      console.log(`Failed: an unhandled error: ${reason}`);
    for (const module of modules) {
      const skippedBefore = counts.skipped;
      for (const test of module.children.allTests()) {
        const { state, errors } = test.result();
        if (state === 'passed') counts.passed += 1;
        else if (state === 'skipped') counts.skipped += 1;
        else {
          counts.failed += 1;
          printFailure(module, test.fullName, errors);
        }
      }
      const skipped = counts.skipped - skippedBefore;
      if (skipped > 0) console.log(`Skipped ${skipped} in ${module.relativeModuleId}`);
      // A file or a hook that throws fails without any test saying so.
      const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
      counts.failed += errors.length;
      if (errors.length > 0) printFailure(module, 'outside a test', errors);
    }
    const file = process.env['POLYMQ_TEST_COUNTS'];
    if (file !== undefined) writeFileSync(file, JSON.stringify(counts));
  }
}
