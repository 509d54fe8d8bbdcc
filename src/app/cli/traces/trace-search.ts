import * as v from 'valibot';
import type { ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { oneLine } from '../../../base/terminal-text.ts';
import { countOf, table } from '../terminal/table.ts';
import { journeyTree, withWaiting } from '../../../ops/trace/journey-text.ts';

const PREVIEW_LENGTH = 60;

const traceEvent = v.looseObject({
  ...fieldsOf(responses.MessageEvent, 'event', 'at', 'resource', 'messageId', 'parentId', 'source', 'target'),
  ...fieldsOf(responses.MessageEvent, 'reason', 'client', 'consumer', 'attempt', 'delayMs', 'heldMs'),
  ...fieldsOf(responses.MessageEvent, 'suggestion', 'connection', 'instance'),
});

const waitingCopy = v.looseObject(
  fieldsOf(responses.Waiting, 'resource', 'messageId', 'instance', 'sentence', 'isStuck'),
);

export const warnings = v.optional(v.array(v.string()), []);
const foundMessage = v.looseObject(
  fieldsOf(responses.TracedMessage, 'messageId', 'at', 'resource', 'preview', 'outcome'),
);
export const traceAnswer = v.object({
  events: v.array(traceEvent),
  waiting: v.optional(v.array(waitingCopy), []),
  messages: v.optional(v.array(foundMessage)),
  truncated: v.boolean(),
  next: v.optional(v.string(), ''),
  warnings,
});

export type TraceEvent = v.InferOutput<typeof traceEvent>;
type Answer = v.InferOutput<typeof traceAnswer>;
type Found = v.InferOutput<typeof foundMessage>;
type Pairs = Readonly<Record<string, string>>;

export interface SearchOptions {
  readonly field?: Pairs;
  readonly attribute?: Pairs;
  readonly problems?: boolean;
  readonly channel?: string;
  readonly lines?: number;
  readonly json?: boolean;
}

export function isSearch(text: string | undefined, { field, attribute, problems }: SearchOptions): boolean {
  return (text ?? field ?? attribute ?? problems) !== undefined;
}

/** Prints the journey of the message that has `text` as its id, or else the results of a search. */
export async function printFound(
  api: ApiClient,
  terminal: Terminal,
  text: string | undefined,
  options: SearchOptions,
): Promise<void> {
  const mayBeId = text !== undefined && !isSearch(undefined, options) && options.channel === undefined;
  const journey = mayBeId
    ? await api.get(traceAnswer, `trace?messageId=${encodeURIComponent(text)}`)
    : undefined;
  if (journey !== undefined && journey.events.length > 0) {
    const { events, waiting } = journey;
    warn(terminal, journey.warnings);
    if (journey.truncated) warn(terminal, ['The journey has too many events, so some are left out.']);
    terminal.out(
      options.json === true
        ? withWaiting(events, waiting).map(jsonLine).join('')
        : journeyTree(events, waiting),
    );
    return;
  }
  const answer = await search(api, text, options);
  warn(terminal, answer.warnings);
  const noEvents = `There are no events for the message ${text ?? ''}`;
  const { messages = [], events, truncated } = answer;
  const [first] = messages;
  if (first === undefined)
    throw new CommandFailure(EXIT.empty, [
      mayBeId
        ? `${noEvents}, and the search found no message with that text.`
        : 'The search found no message.',
    ]);
  if (truncated)
    warn(terminal, [`More than ${countOf(messages.length)} matched. Narrow the search, or raise --lines.`]);
  if (options.json === true) terminal.out(messages.map(jsonLine).join(''));
  else if (events.length > 0) terminal.out(headingOf(first) + journeyTree(events, answer.waiting));
  else terminal.out(`${tableOf(messages)}\nShow one of them with \`polymq trace ID\`.\n`);
}

function search(
  api: ApiClient,
  text: string | undefined,
  { field = {}, attribute = {}, problems, channel, lines }: SearchOptions,
): Promise<Answer> {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries({ text, problems, channel, max: lines }))
    if (value !== undefined) query.set(name, String(value));
  for (const [parameter, pairs] of Object.entries({ field, attribute }))
    for (const [name, value] of Object.entries(pairs)) query.append(parameter, `${name}=${value}`);
  return api.get(traceAnswer, `trace?${query.toString()}`);
}

function headingOf({ preview }: Found): string {
  return preview === undefined || preview.text === '' ? '' : `${oneLine(preview.text, Infinity)}\n`;
}

function tableOf(messages: readonly Found[]): string {
  return table(messages, [
    { heading: 'TIME', value: ({ at }) => new Date(at).toISOString() },
    { heading: 'ID', value: ({ messageId }) => messageId },
    { heading: 'CHANNEL', value: ({ resource }) => resource },
    {
      heading: 'OUTCOME',
      value: ({ outcome: { state, resource }, resource: first }) =>
        resource === first ? state : `${state} at ${resource}`,
    },
    { heading: 'BODY', value: ({ preview }) => oneLine(preview?.text ?? '(not kept)', PREVIEW_LENGTH) },
  ]);
}

export function jsonLine(value: object): string {
  return `${JSON.stringify(value)}\n`;
}

export function warn(terminal: Terminal, lines: readonly string[]): void {
  for (const line of lines) terminal.error(`polymq: ${line}\n`);
}
