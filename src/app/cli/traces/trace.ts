import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidArgumentError, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient } from '../client/api-client.ts';
import { whole } from '../messages/message-commands.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { pairs } from '../messages/send-input.ts';
import {
  isSearch,
  jsonLine,
  printFound,
  traceAnswer,
  warn,
  warnings,
  type SearchOptions,
  type TraceEvent,
} from './trace-search.ts';
import { eventLine } from '../../../ops/trace/journey-text.ts';

const ruleAnswer = v.object({
  ...fieldsOf(responses.TraceSettings, 'enable', 'channels', 'sampleRate', 'content'),
  warnings,
});

const LINES = 20;
const FOLLOW_POLL_MS = 200;
const FOLLOW_EVENTS_MAX = 10_000;

interface TraceOptions extends SearchOptions {
  readonly follow?: boolean;
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly sampleRate?: number;
  readonly content?: boolean;
}

/** `polymq trace`. */
export function traceCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('trace [id-or-text]'), terminal)
    .description(
      'find a message by its id or a text in it and show what happened to it, or show the events of a channel',
    )
    .option(
      '--field <path=value>',
      'find messages whose JSON body has this value, such as order.id=A-101 (repeatable)',
      pairs,
    )
    .option(
      '--attribute <name=value>',
      'find messages with this attribute, header or property (repeatable)',
      pairs,
    )
    .option(
      '--problems',
      'find only messages that were refused, dropped, dead-lettered, expired or filtered everywhere, or are stuck',
    )
    .option('--channel <name>', 'show the events of this channel, or search only there; "*" matches any text')
    .option(
      '-n, --lines <count>',
      `number of messages that a search lists, or of a channel's past events (default: ${LINES})`,
      whole,
    )
    .option('-f, --follow', 'with --channel: keep printing new events until interrupted')
    .option('--json', 'print one JSON object per event, or per message that a search finds')
    .option('--enable', 'turn tracing on, for all channels or for the comma-separated patterns in --channel')
    .option('--content', 'with --enable: keep bodies and attributes in memory, so that they can be searched')
    .option('--no-content', 'with --enable: keep no more of them, even if TRACE_CONTENT is set')
    .option('--sample-rate <share>', 'with --enable: the share of messages to trace, from 0 to 1', share)
    .option('--disable', 'turn tracing off')
    .action(async (text: string | undefined) => {
      const options = command.opts<TraceOptions>();
      const problem = usageProblem(text, options);
      if (problem !== undefined) throw new CommandFailure(EXIT.usage, [problem]);
      const api = new ApiClient(command);
      if (isSearch(text, options)) await printFound(api, terminal, text, { lines: LINES, ...options });
      else if (options.enable === true || options.disable === true) await setRule(api, terminal, options);
      else await printChannel(api, terminal, options);
    });
}

function share(text: string): number {
  const value = text.trim() === '' ? NaN : Number(text);
  if (value >= 0 && value <= 1) return value;
  throw new InvalidArgumentError('It must be a number from 0 to 1.');
}

function usageProblem(text: string | undefined, options: TraceOptions): string | undefined {
  const { channel, lines, follow, enable, disable, sampleRate, content } = options;
  const searches = isSearch(text, options);
  const lists = channel !== undefined && !searches && enable !== true;
  if ([searches, lists, enable, disable].filter(Boolean).length !== 1 || text === '')
    return 'Give one of: a message id, a text to search for, --problems, --channel NAME, --enable or --disable.';
  if ((follow === true && !lists) || (lines !== undefined && !lists && !searches))
    return '--lines and --follow work only with --channel. A search takes --lines too, but not --follow.';
  if (content !== undefined && enable !== true) return '--content and --no-content work only with --enable.';
  return sampleRate !== undefined && enable !== true ? '--sample-rate works only with --enable.' : undefined;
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
  const { enable = false, channel, sampleRate, content } = options;
  const channels = channel?.split(',').map((pattern) => pattern.trim());
  const rule = await api.put(ruleAnswer, 'trace/settings', { enable, channels, sampleRate, content });
  warn(terminal, rule.warnings);
  terminal.out(
    rule.enable
      ? `Tracing ${rule.sampleRate * 100} % of the messages on ${rule.channels.join(', ')}${rule.content === true ? ', with their content' : ''}.\n`
      : 'Tracing is off.\n',
  );
}
