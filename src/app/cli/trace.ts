import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient } from './api-client.js';
import { whole } from './message-commands.js';
import { CommandFailure, EXIT, type Terminal } from './output.js';
import { fieldsOf, responses } from './response-fields.js';
import { eventLine, journeyTree, traceEvent, type TraceEvent } from './trace-tree.js';

const warnings = v.optional(v.array(v.string()), []);
const traceAnswer = v.object({
  events: v.array(traceEvent),
  truncated: v.boolean(),
  next: v.optional(v.string(), ''),
  warnings,
});
const ruleAnswer = v.object({
  ...fieldsOf(responses.TraceSettings, 'enable', 'channels', 'sampleRate'),
  warnings,
});

const LINES = 20;
const FOLLOW_POLL_MS = 200;
const FOLLOW_EVENTS_MAX = 10_000;

interface TraceOptions {
  readonly channel?: string;
  readonly lines?: number;
  readonly follow?: boolean;
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly sampleRate?: number;
  readonly json?: boolean;
}

/** `polymq trace`. */
export function traceCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('trace [message-id]'), terminal)
    .description('show what happened to a message and all its copies, or to the messages of a channel')
    .option('--channel <name>', 'show the events of this channel; "*" matches any text')
    .option(
      '-n, --lines <count>',
      `with --channel: number of past events to print (default: ${LINES})`,
      whole,
    )
    .option('-f, --follow', 'with --channel: keep printing new events until interrupted')
    .option('--json', 'print one JSON object per event')
    .option('--enable', 'turn tracing on, for all channels or for the comma-separated patterns in --channel')
    .option('--sample-rate <share>', 'with --enable: the share of messages to trace, from 0 to 1', share)
    .option('--disable', 'turn tracing off')
    .action(async (messageId: string | undefined) => {
      const options = command.opts<TraceOptions>();
      const problem = usageProblem(messageId, options);
      if (problem !== undefined) throw new CommandFailure(EXIT.usage, [problem]);
      const api = new ApiClient(command);
      if (messageId !== undefined) await printJourney(api, terminal, messageId, options);
      else if (options.enable === true || options.disable === true) await setRule(api, terminal, options);
      else await printChannel(api, terminal, options);
    });
}

function share(text: string): number {
  const value = text.trim() === '' ? NaN : Number(text);
  if (value >= 0 && value <= 1) return value;
  throw new InvalidArgumentError('It must be a number from 0 to 1.');
}

function usageProblem(messageId: string | undefined, options: TraceOptions): string | undefined {
  const { channel, lines, follow, enable, disable, sampleRate } = options;
  const listed = enable === true ? undefined : channel;
  if ([messageId, listed, enable, disable].filter((given) => given !== undefined).length !== 1)
    return 'Give one of: a message id, --channel NAME, --enable or --disable.';
  if (listed === undefined && (lines ?? follow) !== undefined)
    return '--lines and --follow work only with --channel.';
  return sampleRate !== undefined && enable !== true ? '--sample-rate works only with --enable.' : undefined;
}

async function printJourney(
  api: ApiClient,
  terminal: Terminal,
  id: string,
  { json }: TraceOptions,
): Promise<void> {
  const answer = await api.get(traceAnswer, `trace?messageId=${encodeURIComponent(id)}`);
  warn(terminal, answer.warnings);
  if (answer.events.length === 0)
    throw new CommandFailure(EXIT.empty, [`There are no events for the message ${id}.`]);
  if (answer.truncated) warn(terminal, ['The journey has too many events, so some are left out.']);
  terminal.out(json === true ? answer.events.map(jsonLine).join('') : journeyTree(answer.events));
}

async function printChannel(api: ApiClient, terminal: Terminal, options: TraceOptions): Promise<void> {
  const { channel = '', lines = LINES, follow = false, json } = options;
  const path = `trace?channel=${encodeURIComponent(channel)}`;
  const print = (events: readonly TraceEvent[]): void =>
    terminal.out(events.map(json === true ? jsonLine : eventLine).join(''));
  const interrupted = follow ? terminal.interruption?.() : undefined;
  let answer = await api.get(traceAnswer, `${path}&max=${lines}`);
  warn(terminal, answer.warnings);
  print(answer.events);
  if (!follow && answer.events.length === 0)
    throw new CommandFailure(EXIT.empty, [`There are no events for ${channel}.`]);
  while (follow && interrupted?.aborted !== true) {
    await sleep(FOLLOW_POLL_MS);
    const shown = answer.warnings;
    answer = await api.get(traceAnswer, `${path}&max=${FOLLOW_EVENTS_MAX}&after=${answer.next}`);
    warn(
      terminal,
      answer.warnings.filter((warning) => !shown.includes(warning)),
    );
    if (answer.truncated)
      warn(terminal, ['Events came faster than they could be read, so some are left out.']);
    print(answer.events);
  }
}

async function setRule(api: ApiClient, terminal: Terminal, options: TraceOptions): Promise<void> {
  const { enable = false, channel, sampleRate } = options;
  const channels = channel?.split(',').map((pattern) => pattern.trim());
  const rule = await api.put(ruleAnswer, 'trace/settings', { enable, channels, sampleRate });
  warn(terminal, rule.warnings);
  terminal.out(
    rule.enable
      ? `Tracing ${rule.sampleRate * 100} % of the messages on ${rule.channels.join(', ')}.\n`
      : 'Tracing is off.\n',
  );
}

function jsonLine(event: TraceEvent): string {
  return `${JSON.stringify(event)}\n`;
}

function warn(terminal: Terminal, lines: readonly string[]): void {
  for (const line of lines) terminal.error(`polymq: ${line}\n`);
}
