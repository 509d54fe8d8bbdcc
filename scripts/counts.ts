export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

export function sum(results: readonly Counts[]): Counts {
  const total = (name: keyof Counts): number => results.reduce((all, counts) => all + counts[name], 0);
  return { passed: total('passed'), failed: total('failed'), skipped: total('skipped') };
}

export function formatCounts({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

/** Prints the line with which every test command ends, and which .ci/run reads, and sets the exit code. */
export function report(results: readonly Counts[]): void {
  const counts = sum(results);
  console.log(formatCounts(counts));
  process.exitCode = counts.failed > 0 ? 1 : 0;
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
