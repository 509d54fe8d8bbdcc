import { Option, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, ApiRefusal, inPath } from '../client/api-client.ts';
import { CALL_MESSAGES_MAX, CALL_WAIT_MS, message, whole } from './message-commands.ts';
import { CommandFailure, EXIT, written, type Terminal } from '../terminal/output.ts';
import { decodedField, readableBody } from '../terminal/readable-body.ts';
import { addRecordOptions, rejectRecordOptions, tailRecords, type RecordOptions } from './records.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { describeChannel, warnOfNamesakes } from '../broker/warnings.ts';
import { tryParseJson } from '../../../base/json.ts';
import { oneLine } from '../../../base/terminal-text.ts';

/** Why the broker ended a stream. */
const ending = v.object(fieldsOf(responses.Error, 'error', 'message'));

const logEvents = v.object({
  events: v.array(v.looseObject({ ...message.entries, ...decodedField, storedAt: v.number() })),
  next: v.number(),
});
const liveEvent = v.looseObject(
  fieldsOf(responses.LiveEvent, 'id', 'body', 'bodyEncoding', 'decoded', 'channel', 'sentAt'),
);

const LINES = 10;
const NOT_FOUND = 404;

interface TailOptions extends RecordOptions {
  readonly watch?: boolean;
  readonly max?: number;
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
      'print the last events of a log, or watch new messages on any channel without consuming them',
    )
    .addOption(
      new Option(
        '-w, --watch',
        'watch new messages on a queue, topic, filter, exchange, bus, log or pattern (implied by --follow for a resource that is no log)',
      ).conflicts(['events', 'group', 'lines', 'from', 'partition', 'offset', 'since', 'recordKey']),
    )
    .option('--max <count>', 'with --watch: exit after this many messages', whole)
    .option(
      '-n, --lines <count>',
      `number of events to print (default: ${LINES}, at most ${CALL_MESSAGES_MAX})`,
      (text) => (text === '0' ? 0 : whole(text)),
    )
    .option('--from <sequence>', 'print all events from this sequence number on', whole)
    .option('-f, --follow', 'keep printing new events until interrupted')
    .option(
      '-e, --events',
      'subscribe to the native live events of a channel or a pattern such as "orders.*" or "orders.>"',
    )
    .option('--group <name>', 'with --events: share the events with the other subscribers in this group')
    .option('--json', 'print each event with all its fields, as one JSON object per line')
    .action(async (channel: string) => {
      const options = command.opts<TailOptions>();
      const problem = problemOf(channel, options);
      if (problem !== undefined) throw new CommandFailure(EXIT.usage, [problem]);
      const api = new ApiClient(command);
      if (options.watch === true) return watchMessages(api, terminal, channel, options);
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
      else if (await hasNoLog(api, channel, options)) await watchMessages(api, terminal, channel, options);
      else await tailLog(api, terminal, { log: channel, options });
    });
}

/** Whether the name is that of a resource which can only be watched, and only new messages were asked for. */
async function hasNoLog(
  api: ApiClient,
  channel: string,
  { follow, lines = 0, from }: TailOptions,
): Promise<boolean> {
  if (follow !== true || lines > 0 || from !== undefined) return false;
  const found = await describeChannel(api, channel);
  return found?.isLog === false && (found.resources ?? []).length > 0;
}

function problemOf(channel: string, options: TailOptions): string | undefined {
  const { watch, max, events, group, lines, from, follow } = options;
  if (watch === true) return undefined;
  if (max !== undefined) return '--max works only with --watch.';
  if (events !== true) {
    if (/[*>]/.test(channel))
      return 'Patterns work only with new messages. Add --watch, or --events for live events.';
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
  return new CommandFailure(EXIT.failed, [
    `${error.message} To see new messages, add --watch, or --events for live events.`,
  ]);
}

async function tailEvents(
  api: ApiClient,
  terminal: Terminal,
  { channel, options }: { readonly channel: string; readonly options: TailOptions },
): Promise<void> {
  const { group = '', json } = options;
  const path = `events/${inPath(channel)}?group=${encodeURIComponent(group)}&decode=${String(json !== true)}`;
  for await (const event of streamedValues(api, terminal, path)) {
    if (!v.is(liveEvent, event)) throw api.strange();
    terminal.out(json === true ? `${JSON.stringify(event)}\n` : lineOf(event.sentAt, event.channel, event));
  }
}

/** One line for each event, whatever is in it. */
function lineOf(at: number, place: string | number, event: Parameters<typeof readableBody>[0]): string {
  return `${new Date(at).toISOString()}  ${place}  ${readableBody(event, Infinity)}\n`;
}

// What `tail --watch` does.

/** The values of a stream of JSON lines, until the user interrupts it. Any other end is a failure. */
async function* streamedValues(api: ApiClient, terminal: Terminal, path: string): AsyncIterable<unknown> {
  const interrupted = terminal.interruption?.();
  for await (const line of api.lines(path, interrupted)) {
    const value = tryParseJson(line);
    if (v.is(ending, value)) throw new CommandFailure(EXIT.failed, [value.message]);
    yield value;
    await written(terminal);
  }
  if (interrupted?.aborted !== true)
    throw new CommandFailure(EXIT.failed, ['The broker closed the event stream.']);
}

/** Prints messages on standard output, and everything else on standard error. */
async function watchMessages(
  api: ApiClient,
  terminal: Terminal,
  channel: string,
  { json = false, max = Infinity }: { readonly json?: boolean; readonly max?: number },
): Promise<void> {
  let count = 0;
  for await (const value of streamedValues(api, terminal, `watch?channel=${encodeURIComponent(channel)}`)) {
    if (v.is(responses.WatchedMessage, value)) {
      terminal.out(`${json ? JSON.stringify(value) : formatMessage(value)}\n`);
      if (++count === max) return;
      continue;
    }
    const notice = v.is(responses.WatchNotice, value) ? formatNotice(value) : undefined;
    if (notice === undefined) throw api.strange();
    terminal.error(`polymq: ${oneLine(notice, Infinity)}\n`);
  }
}

function formatMessage(message: v.InferOutput<typeof responses.WatchedMessage>): string {
  const { at, channel, properties, note, truncated, decoded, bodyEncoding } = message;
  const key = decoded?.key?.text ?? properties['routingKey'] ?? properties['key'] ?? '';
  const place = oneLine(key === '' ? channel : `${channel} (${key})`, Infinity);
  const isRaw = decoded?.body === undefined;
  const body =
    (isRaw && bodyEncoding === 'base64' ? '[base64] ' : '') +
    readableBody(message, Infinity) +
    (isRaw && truncated === true ? '…' : '');
  return `${new Date(at).toISOString()}  ${place}  ${note === undefined ? body : `[${note}]`}`;
}

function formatNotice({
  watching,
  missed,
  warning,
}: v.InferOutput<typeof responses.WatchNotice>): string | undefined {
  if (watching !== undefined) return `Watching '${watching}' for new messages. Press Ctrl+C to stop.`;
  if (missed !== undefined)
    return `warning: Missed ${missed} ${missed === 1 ? 'message' : 'messages'} that came faster than the output was read.`;
  return warning && `warning: ${warning}`;
}
