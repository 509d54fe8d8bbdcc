// Runs the explorer through its command line, and reads what it prints.
import { programError, runNode, type Output, type Workspace } from './processes.ts';

const COMMAND = ['test/explorer/run.ts', '--shrink-seconds', '0', '--patience-seconds', '10'];
const TOTAL = /^(\d+) passed, (\d+) failed/;
const FAILURE = /^Seed (\d+): ([^:]+:.*)/;
const REPLAY = /To run it again, add: --replay (.+)/;

interface Failure {
  readonly seed: number;
  readonly verdict: string;
  readonly script: string;
  readonly atMs: number;
}

/** Returns the first failure, or nothing if every script passed. */
export async function explore(
  workspace: Workspace,
  build: string,
  seed: number,
  durationMs: number,
): Promise<Failure | undefined> {
  const args = ['--build', build, '--seed', String(seed), '--minutes', String(durationMs / 60_000)];
  const output = await runNode(workspace, [...COMMAND, ...args], durationMs);
  if (totalsOf(output).failed === 0) return undefined;
  const failure = lastMatch(output, FAILURE);
  const script = lastMatch(output, REPLAY)?.groups[0];
  if (failure === undefined || script === undefined)
    throw programError('The explorer failed without naming a seed and a script', output);
  return { seed: Number(failure.groups[0]), verdict: failure.groups[1]!, script, atMs: failure.atMs };
}

export async function passes(workspace: Workspace, build: string, script: string): Promise<boolean> {
  const { passed, failed } = totalsOf(
    await runNode(workspace, [...COMMAND, '--build', build, '--replay', script]),
  );
  return passed > 0 && failed === 0;
}

/** A crash also has exit code 1, so the code counts only with totals that agree with it. */
function totalsOf(output: Output): { readonly passed: number; readonly failed: number } {
  const [passed, failed] = lastMatch(output, TOTAL)?.groups.map(Number) ?? [];
  if (passed === undefined || failed === undefined || output.code !== Math.min(failed, 1))
    throw programError('The explorer did not finish', output);
  return { passed, failed };
}

function lastMatch({ lines }: Output, pattern: RegExp): { groups: string[]; atMs: number } | undefined {
  const line = lines.findLast(({ text }) => pattern.test(text));
  return line && { groups: pattern.exec(line.text)!.slice(1), atMs: line.atMs };
}
