import { InvalidArgumentError, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import { addDryRun, dryRun, needsYes, printsDryRun, printStatement, report } from '../resources/reports.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { decodedField, readableBody } from '../terminal/readable-body.ts';
import { addRecordOptions, listRecords, rejectRecordOptions, type RecordOptions } from './records.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { countOf, table, type Column } from '../terminal/table.ts';
import { Warnings, warningsField, warnOfNamesakes } from '../broker/warnings.ts';
import { printDryRun } from './dry-run.ts';
import { notePartlyDone } from './partly-done.ts';
import { escapeLine } from '../../../base/terminal-text.ts';

export const message = v.looseObject(fieldsOf(responses.LogEvent, 'id', 'body', 'bodyEncoding', 'sequence'));
const queueMessages = v.object({
  messages: v.array(
    v.looseObject({
      ...message.entries,
      ...decodedField,
      enqueuedAt: v.number(),
      receiveCount: v.number(),
      blocked: v.optional(responses.WaitReason),
    }),
  ),
});
const purged = v.object({ ...fieldsOf(responses.RemovedMessages, 'ready', 'delayed', 'inFlight'), report });
const stats = v.object(fieldsOf(responses.QueueStats, 'ready', 'delayed', 'inFlight'));

/** Messages of one call of the API. */
export const CALL_MESSAGES_MAX = 1000;
/** How long one call waits for a message; longer waits take several. */
export const CALL_WAIT_MS = 20_000;

export function whole(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1)
    throw new InvalidArgumentError('It must be a whole number above 0.');
  return value;
}

export function seconds(text: string): number {
  const value = Number(text);
  if (!Number.isFinite(value) || value < 0) throw new InvalidArgumentError('It must be a number of seconds.');
  return value;
}

interface Json {
  readonly json?: boolean;
}

/** `polymq peek|purge|move`. */
export function messageCommands(program: Command, terminal: Terminal): void {
  peekCommand(program, terminal);
  purgeCommand(program, terminal);
  moveCommand(program, terminal);
}

function peekCommand(program: Command, terminal: Terminal): void {
  const command = addRecordOptions(addApi(program.command('peek <queue>'), terminal), terminal)
    .description(
      `show the first ready messages of a queue, or the newest records of a topic with partitions, without removing them (exit code ${EXIT.empty} if there are none)`,
    )
    .option('-n, --max <count>', `maximum number of messages, up to ${CALL_MESSAGES_MAX}`, whole, 10)
    .option('--json', 'print each message with all its fields, as one JSON object per line')
    .action(async (queue: string) => {
      const options = command.opts<RecordOptions & { max: number }>();
      const { max, json } = options;
      const path = `queues/${inPath(queue)}/messages?max=${Math.min(max, CALL_MESSAGES_MAX)}&decode=${String(json !== true)}`;
      const api = new ApiClient(command);
      const topic = await warnOfNamesakes(api, terminal, queue);
      if (topic !== undefined) return listRecords(api, terminal, topic, options);
      rejectRecordOptions(queue, options);
      const { messages } = await api.get(queueMessages, path);
      if (messages.length === 0) throw new CommandFailure(EXIT.empty, []);
      if (json === true) {
        for (const one of messages) terminal.out(`${JSON.stringify(one)}\n`);
        return;
      }
      // The messages of a group share their reason, so it is printed for the first one.
      const blocked = new Map<string, { readonly id: string }>();
      for (const one of messages) {
        const cause = one.blocked?.sentence;
        if (cause !== undefined && !blocked.has(cause)) blocked.set(cause, one);
      }
      const state: Column<(typeof messages)[number]> = {
        heading: 'STATE',
        value: (row) => (row.blocked ? 'blocked' : 'ready'),
      };
      terminal.out(
        table(messages, [
          { heading: 'SEQUENCE', value: (row) => row.sequence },
          { heading: 'ENQUEUED', value: (row) => new Date(row.enqueuedAt).toISOString() },
          { heading: 'RECEIVED', value: (row) => row.receiveCount },
          { heading: 'ID', value: (row) => row.id },
          ...(blocked.size > 0 ? [state] : []),
          { heading: 'BODY', value: (row) => readableBody(row) },
        ]),
      );
      for (const [sentence, { id }] of blocked) terminal.out(`${escapeLine(`${id} waits: ${sentence}`)}\n`);
    });
}

function purgeCommand(program: Command, terminal: Terminal): void {
  const command = addDryRun(addApi(program.command('purge <queue>'), terminal))
    .description('delete the ready and delayed messages of a queue')
    .option('--in-flight', 'also delete messages that were delivered but not yet acknowledged')
    .option('-y, --yes', 'confirm the purge; without this option, only its dry run is shown')
    .option('--json', 'print the result as JSON')
    .action(async (queue: string) => {
      const { inFlight = false, yes } = command.opts<{ inFlight?: boolean; yes?: boolean }>();
      const api = new ApiClient(command);
      await warnOfNamesakes(api, terminal, queue);
      const request = { action: 'purge', queue, inFlight };
      if (await printsDryRun(terminal, command, api, request)) return;
      if (yes !== true) throw needsYes(await dryRun(api, request));
      const gone = await api.post(purged, `queues/${inPath(queue)}/purge?report=true`, { inFlight });
      printStatement(terminal, command, gone.report, gone);
    });
}

function moveCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('move <from> <to>'), terminal)
    .description(
      'move the ready messages of a queue to another queue, a topic or an exchange, for example to retry dead letters',
    )
    .option('-n, --max <count>', 'maximum number of messages (default: all that are ready now)', whole)
    .option('--rate <count>', 'move at most this many messages a second', whole)
    .option('--dry-run', 'say what would happen, and change nothing')
    .option('--json', 'print the result as JSON')
    .action(async (from: string, to: string) => {
      const { max, rate, dryRun, json } = command.opts<
        Json & { max?: number; rate?: number; dryRun?: boolean }
      >();
      const api = new ApiClient(command);
      await warnOfNamesakes(api, terminal, from);
      if (dryRun === true)
        return printDryRun(api, terminal, {
          path: `queues/${inPath(from)}/move`,
          body: { to, max, rate },
          json,
        });
      // Messages that arrive during the move stay. Otherwise a move to a topic that feeds this queue would never end.
      const { ready } = await api.get(stats, `queues/${inPath(from)}`);
      const total = Math.min(max ?? Infinity, ready);
      const progress = new Progress(terminal, 'moved');
      const warnings = new Warnings(terminal);
      let done = 0;
      const stopped = (error: unknown): never => {
        progress.end();
        if (json !== true) notePartlyDone(terminal, error, { done, verb: `moved to ${to}` });
        throw error;
      };
      do {
        const asked = { to, rate, max: Math.max(1, Math.min(total - done, CALL_MESSAGES_MAX)) };
        const { moved, warnings: warned } = await api
          .post(v.object({ moved: v.number(), ...warningsField }), `queues/${inPath(from)}/move`, asked)
          .catch(stopped);
        warnings.print(warned);
        if (moved === 0) break;
        done += moved;
        progress.show(done, terminal.clock.now(), total);
      } while (done < total);
      progress.end();
      terminal.out(
        json === true
          ? `${JSON.stringify({ moved: done, ...warnings.json })}\n`
          : `${countOf(done)} moved to ${to}\n`,
      );
    });
}
