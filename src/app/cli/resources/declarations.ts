// `polymq plan` and `polymq apply`.
import type { Command } from 'commander';
import type * as v from 'valibot';
import { DeclarationRun, type DeclarationResult } from '../../../ops/api/responses/declarations.ts';
import { encodeLists } from '../../../ops/declarations/encoded-lists.ts';
import { describeRefusal, type DeclarationFile } from '../../../ops/declarations/types.ts';
import { growWithUse } from '../../process/v8-settings.ts';
import { addImportOptions } from '../broker/import-options.ts';
import { addApi, ApiClient } from '../client/api-client.ts';
import { commaList } from '../repeated-flags.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { formatOutcome } from './declaration-text.ts';

type Result = v.InferOutput<typeof DeclarationResult>;

interface Flags {
  readonly prune?: true;
  readonly json?: true;
}

const PHASES = { reading: 'Reading', planning: 'Planning', applying: 'Applying' } as const;

export function declarationCommands(program: Command, terminal: Terminal): void {
  const define = (name: string, description: string): Command =>
    addImportOptions(addApi(program.command(`${name} <files...>`), terminal))
      .description(description)
      .option('--prune', 'also remove and replace what holds messages, and delete those messages')
      .option(
        '--name <name>',
        "the name under which the broker remembers the files' resources (default: each file's own name)",
      )
      .option(
        '--strict-points <points>',
        'with import-skipped, refuse a file of which the import skips something (environment: STRICT_POINTS)',
        commaList,
      )
      .option('--json', 'print the result as one JSON object');
  const plan = define(
    'plan',
    `show what \`apply\` would create, change and remove; exit with ${EXIT.differs} if the broker is not as the files declare`,
  ).action(async (paths: readonly string[]) => {
    const result = await run('plan', await readFiles(paths, plan, terminal), plan, terminal);
    report(result, plan, terminal);
    if (result.steps.length > 0 || needsReplacement(result)) throw new CommandFailure(EXIT.differs, []);
  });
  const apply = define(
    'apply',
    "make a running broker's resources what configuration files, or files that `import` reads, declare",
  ).action(async (paths: readonly string[]) => {
    const result = await run('apply', await readFiles(paths, apply, terminal), apply, terminal);
    report(result, apply, terminal);
    if (needsReplacement(result))
      throw new CommandFailure(EXIT.differs, [
        'Some resources are not as declared, because they would have to be replaced.',
      ]);
  });
}

async function readFiles(
  paths: readonly string[],
  command: Command,
  terminal: Terminal,
): Promise<readonly DeclarationFile[]> {
  const { readGivenFiles } = await import('./declaration-input.ts');
  // With a young generation that cannot grow, a large file spends a third of its time in collections.
  growWithUse(terminal.environment);
  return readGivenFiles(paths, command, terminal);
}

function needsReplacement({ waiting }: Result): boolean {
  return waiting.some(({ action }) => action === 'replace');
}

async function run(
  action: 'plan' | 'apply',
  files: readonly DeclarationFile[],
  command: Command,
  terminal: Terminal,
): Promise<Result> {
  const api = new ApiClient(command);
  const body = {
    files: files.map((file) => ({ ...file, lists: encodeLists(file.lists) })),
    prune: command.opts<Flags>().prune === true,
  };
  const lines = new Map<string, Progress>();
  let answer = await api.post(DeclarationRun, `declarations/${action}`, body);
  try {
    while (answer.result === undefined) {
      const { phase = 'reading', done = 0, total = 0 } = answer.progress ?? {};
      const line = lines.getOrInsertComputed(phase, () => new Progress(terminal, PHASES[phase]));
      line.show(done, terminal.clock.now(), total === 0 ? undefined : total);
      answer = await api.get(DeclarationRun, `declarations/runs/${encodeURIComponent(answer.id)}`);
    }
    return answer.result;
  } catch (error) {
    if (action === 'plan' || !(error instanceof CommandFailure)) throw error;
    throw new CommandFailure(EXIT.failed, [
      ...error.lines,
      'The files may be applied in part. Run the command again to finish.',
    ]);
  } finally {
    for (const line of lines.values()) line.end();
  }
}

/** Throws if anything was refused. */
function report(result: Result, command: Command, terminal: Terminal): void {
  const { refusals, isApplied } = result;
  if (command.opts<Flags>().json === true) terminal.out(`${JSON.stringify(result)}\n`);
  else if (refusals.length === 0 || isApplied) terminal.out(formatOutcome(result, isApplied));
  if (refusals.length === 0) return;
  const end = isApplied
    ? 'The other steps were done. Correct the cause, and run the command again.'
    : `Nothing ${command.name() === 'plan' ? 'would be' : 'was'} changed.`;
  throw new CommandFailure(EXIT.failed, [...refusals.map(describeRefusal), end]);
}
