import type { Command } from 'commander';
import * as v from 'valibot';
import { tryParseJson } from '../../../base/json.js';
import { addApi, ApiClient, ApiRefusal, inPath } from '../client/api-client.js';
import { CALL_MESSAGES_MAX, CALL_WAIT_MS, message, whole } from './message-commands.js';
import { CommandFailure, EXIT, written, type Terminal } from '../terminal/output.js';
import { decodedField, readableBody } from '../terminal/readable-body.js';
import { addRecordOptions, rejectRecordOptions, tailRecords, type RecordOptions } from './records.js';
import { fieldsOf, responses } from '../client/response-fields.js';
import { warnOfNamesakes } from '../broker/warnings.js';

const logEvents = v.object({
  events: v.array(v.looseObject({ ...message.entries, ...decodedField, storedAt: v.number() })),
  next: v.number(),
});
const liveEvent = v.looseObject(
  fieldsOf(responses.LiveEvent, 'id', 'body', 'bodyEncoding', 'decoded', 'channel', 'sentAt'),
);
/** Why the broker ended a stream. */
const ending = v.object(fieldsOf(responses.Error, 'error', 'message'));

const LINES = 10;
const NOT_FOUND = 404;

interface TailOptions extends RecordOptions {
  readonly events?: boolean;
  readonly group?: string;
  readonly lines?: number;
  readonly from?: number;
  readonly follow?: boolean;
  readonly json?: boolean;
}

/** `polymq tail <channel>`. */
export function tailCommand(program: Command, terminal: Terminal): void {
  const command = addRecordOptions(addApi(program.command('tail <channel>'), terminal), terminal)
    .description(
      'print the last events of a log, such as a topic that keeps its messages, or watch live events',
    )
    .option(
      '-n, --lines <count>',
      `number of events to print (default: ${LINES}, at most ${CALL_MESSAGES_MAX})`,
      (text) => (text === '0' ? 0 : whole(text)),
    )
    .option('--from <sequence>', 'print all events from this sequence number on', whole)
    .option('-f, --follow', 'keep printing new events until interrupted')
    .option(
      '-e, --events',
      'watch the live events of a channel or a pattern such as "orders.*" or "orders.>"',
    )
    .option('--group <name>', 'with --events: share the events with the other subscribers in this group')
    .option('--json', 'print each event with all its fields, as one JSON object per line')
    .action(async (channel: string) => {
      const options = command.opts<TailOptions>();
      const problem = problemOf(channel, options);
      if (problem !== undefined) throw new CommandFailure(EXIT.usage, [problem]);
      const api = new ApiClient(command);
      const topic = options.events === true ? undefined : await warnOfNamesakes(api, terminal, channel);
      if (topic !== undefined) {
        const { lines = LINES, follow = false, from } = options;
        if (from === undefined) return tailRecords(api, terminal, topic, { ...options, lines, follow });
        throw new CommandFailure(EXIT.usage, [
          `'${channel}' has partitions. Use --offset or --since in place of --from.`,
        ]);
      }
      rejectRecordOptions(channel, options);
      if (options.events === true) await tailEvents(api, terminal, { channel, options });
      else await tailLog(api, terminal, { log: channel, options });
    });
}

function problemOf(channel: string, { events, group, lines, from, follow }: TailOptions): string | undefined {
  if (events !== true) {
    if (/[*>]/.test(channel)) return 'Patterns work only with live events. Add --events.';
    return group === undefined ? undefined : '--group works only with live events. Add --events.';
  }
  if (lines === undefined && from === undefined && follow === undefined) return undefined;
  return '--lines, --from and --follow cannot be used with --events, because live events are not stored.';
}

async function tailLog(
  api: ApiClient,
  terminal: Terminal,
  { log, options }: { readonly log: string; readonly options: TailOptions },
): Promise<void> {
  const { lines = LINES, from, follow = false, json } = options;
  const path = `logs/${inPath(log)}/events?max=${CALL_MESSAGES_MAX}&decode=${String(json !== true)}`;
  const interrupted = follow ? terminal.interruption?.() : undefined;
  let next = from;
  while (interrupted?.aborted !== true) {
    const place = next === undefined ? `last=${Math.min(lines, CALL_MESSAGES_MAX)}` : `from=${next}`;
    const waitMs = follow && next !== undefined ? CALL_WAIT_MS : 0;
    const asked = api.get(logEvents, `${path}&${place}&waitMs=${waitMs}`, { waitMs, signal: interrupted });
    const answer = await asked.catch((error: unknown) => {
      if (interrupted?.aborted !== true) throw hinted(error);
    });
    if (answer === undefined) return;
    for (const event of answer.events) {
      terminal.out(
        json === true ? `${JSON.stringify(event)}\n` : lineOf(event.storedAt, event.sequence, event),
      );
    }
    await written(terminal);
    next = answer.next;
    if (!follow && answer.events.length === 0) return;
  }
}

/** A live channel is easily mistaken for a log. */
function hinted(error: unknown): unknown {
  if (!(error instanceof ApiRefusal) || error.status !== NOT_FOUND) return error;
  return new CommandFailure(EXIT.failed, [`${error.message} To watch live events, add --events.`]);
}

async function tailEvents(
  api: ApiClient,
  terminal: Terminal,
  { channel, options }: { readonly channel: string; readonly options: TailOptions },
): Promise<void> {
  const { group = '', json } = options;
  const interrupted = terminal.interruption?.();
  const path = `events/${inPath(channel)}?group=${encodeURIComponent(group)}&decode=${String(json !== true)}`;
  for await (const line of api.lines(path, interrupted)) {
    const value = tryParseJson(line);
    const end = v.safeParse(ending, value);
    if (end.success) throw new CommandFailure(EXIT.failed, [end.output.message]);
    const event = v.safeParse(liveEvent, value);
    if (!event.success) throw api.strange();
    const { sentAt, channel: name } = event.output;
    terminal.out(json === true ? `${line}\n` : lineOf(sentAt, name, event.output));
    await written(terminal);
  }
  if (interrupted?.aborted !== true)
    throw new CommandFailure(EXIT.failed, ['The broker closed the event stream.']);
}

/** One line for each event, whatever is in it. */
function lineOf(at: number, place: string | number, event: Parameters<typeof readableBody>[0]): string {
  return `${new Date(at).toISOString()}  ${place}  ${readableBody(event, Infinity)}\n`;
}
