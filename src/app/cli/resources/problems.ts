import type { Command } from 'commander';
import type * as v from 'valibot';
import { escapeLine } from '../../../base/terminal-text.ts';
import { ProblemList } from '../../../ops/api/responses/resources.ts';
import { addApi, ApiClient, withQuery } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';

const INCOMPLETE = 'A node has not answered, so there may be problems that are not shown.';

/** `polymq problems`, which prints what is wrong and what to do. Its exit code says whether anything is. */
export function problemsCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('problems [search]'), terminal)
    .description(
      `show what is stuck and who holds it, optionally only in [search]; exit with ${EXIT.problems} if anything is`,
    )
    .option('-n, --max <count>', 'the most resources to show, up to 2000', '100')
    .option('--json', 'print the problems as one JSON object')
    .action(async (search?: string) => {
      const { max, json } = command.opts<Record<string, string | undefined>>();
      const answer = await new ApiClient(command).get(ProblemList, withQuery('problems', { search, max }));
      const { problems, truncated, isComplete } = answer;
      const notes = [
        ...(truncated ? ['More resources have problems. Give a search text or --max.'] : []),
        ...(isComplete ? [] : [INCOMPLETE]),
      ];
      terminal.out(json === undefined ? problems.map(formatProblem).join('') : `${JSON.stringify(answer)}\n`);
      if (problems.length > 0) throw new CommandFailure(EXIT.problems, notes);
      if (!isComplete) throw new CommandFailure(EXIT.failed, notes);
      if (json === undefined) terminal.out('No problems found.\n');
    });
}

function formatProblem(problem: v.InferOutput<typeof ProblemList>['problems'][number]): string {
  const { resource, code, message, advice, action, connection } = problem;
  const lines = [
    `${resource.type} ${resource.name}: ${code}`,
    `  ${message}`,
    ...(advice === undefined ? [] : [`  ${advice}`]),
    ...(action === 'close-connection' && connection ? [`  polymq connections close ${connection.id}`] : []),
  ];
  return lines.map((line) => `${escapeLine(line)}\n`).join('');
}
