import type { Command } from 'commander';
import * as v from 'valibot';
import { describeChannel } from '../broker/warnings.ts';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { pathOf } from './resource-path.ts';

const answer = v.looseObject(fieldsOf(responses.PauseReport, 'summary', 'details'));

const DESCRIPTIONS = {
  pause: 'stop the deliveries of a queue, stream, subscription or consumer group, while sends go on',
  resume: 'let a paused queue, stream, subscription or consumer group deliver again',
};

/** `polymq pause|resume`. */
export function pauseCommands(program: Command, terminal: Terminal): void {
  for (const [action, description] of Object.entries(DESCRIPTIONS)) {
    const command = addApi(program.command(`${action} <queue> [name]`), terminal)
      .usage('[options] <queue> | <kind> <name>')
      .description(description)
      .option('--dry-run', 'say what would happen, and change nothing')
      .option('--json', 'print the result as JSON')
      .action(async (first: string, name: string | undefined) => {
        const { dryRun = false, json } = command.opts<{ dryRun?: boolean; json?: boolean }>();
        const api = new ApiClient(command);
        const path = name === undefined ? await pathOfChannel(api, first) : await pathOf(api, first, name);
        const report = await api.post(answer, `${path}/${action}`, { dryRun });
        terminal.out(
          `${json === true ? JSON.stringify(report) : [report.summary, ...report.details].join('\n')}\n`,
        );
      });
  }
}

/** An exchange or a log may have the name of a queue. Then the queue is meant. */
async function pathOfChannel(api: ApiClient, channel: string): Promise<string> {
  const { resources = [], warnings = [] } = (await describeChannel(api, channel)) ?? {};
  const found = resources.find(({ role }) => role === 'queue') ?? resources[0];
  if (found !== undefined && warnings.length === 0)
    return `resources/${inPath(found.kind)}/${inPath(found.id)}`;
  if (found !== undefined)
    throw new CommandFailure(EXIT.usage, [
      ...warnings,
      `If you mean this one, name its kind: ${found.kind} ${found.id}`,
    ]);
  // The broker's error suggests a similar name.
  await api.get(v.unknown(), `queues/${inPath(channel)}`);
  throw new CommandFailure(EXIT.usage, [
    `'${channel}' is an internal queue. Name the kind and the name of its resource, as \`polymq resources list\` shows them.`,
  ]);
}
