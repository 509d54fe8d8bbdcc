export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

/** Prints the line with which every test command ends, and which .ci/run reads, and sets the exit code. */
export function report(results: readonly Counts[]): void {
  const total = (name: keyof Counts): number => results.reduce((sum, counts) => sum + counts[name], 0);
  const skipped = total('skipped') > 0 ? `, ${total('skipped')} skipped` : '';
  console.log(`${total('passed')} passed, ${total('failed')} failed${skipped}`);
  process.exitCode = total('failed') > 0 ? 1 : 0;
}

/** The counts in a line that `report` has printed. */
export function parseCounts(line: string): Counts | undefined {
  const [, passed, failed, skipped = '0'] =
    /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/.exec(line) ?? [];
  return passed === undefined
    ? undefined
    : { passed: Number(passed), failed: Number(failed), skipped: Number(skipped) };
}

/** Ends a command whose whole suite cannot run here. The suite counts as one skipped test. */
export function skipSuite(reason: string): never {
  console.log(`Skipped: ${reason}`);
  report([{ passed: 0, failed: 0, skipped: 1 }]);
  process.exit();
}
