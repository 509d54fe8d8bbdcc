import { Option, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import { CALL_MESSAGES_MAX, whole } from './message-commands.ts';
import { CommandFailure, EXIT, written, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { readableBody } from '../terminal/readable-body.ts';
import { addRecordOptions, listRecords, rejectRecordOptions, type RecordOptions } from './records.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { pairs, readBody } from './send-input.ts';
import { oneLine } from '../../../base/terminal-text.ts';
import { countOf, table } from '../terminal/table.ts';
import { Warnings, warnOfNamesakes } from '../broker/warnings.ts';

/** Most rows of a table. JSON lines are printed as they arrive, and have no limit. */
const ROWS_DEFAULT = 100;

const shown = v.looseObject(
  fieldsOf(
    responses.Message,
    'ref',
    'messageId',
    'body',
    'decoded',
    'deliveryCount',
    'deadLetter',
    'delayedUntil',
  ),
);
const progressFields = {
  examined: v.optional(v.number(), 0),
  partlyDecoded: v.optional(v.number(), 0),
  total: v.optional(v.number()),
  cursor: v.optional(v.string()),
};
const searchStep = v.object({ messages: v.array(shown), ...progressFields });
const result = v.looseObject({ ref: v.string(), status: v.string(), error: v.optional(v.string()) });
const takeStep = v.object({ done: v.number(), results: v.array(result), ...progressFields });

type Pairs = Readonly<Record<string, string>>;

interface Options extends RecordOptions {
  readonly text?: string;
  readonly field?: Pairs;
  readonly attribute?: Pairs;
  readonly state?: string;
  readonly max?: number;
  readonly all?: boolean;
  readonly to?: string;
  readonly body?: string;
  readonly bodyFile?: string;
  readonly set?: Pairs;
  readonly unset?: readonly string[];
  readonly yes?: boolean;
  readonly json?: boolean;
}

/** `polymq search|redrive|discard`. */
export function searchCommands(program: Command, terminal: Terminal): void {
  const search = addFilter(
    addRecordOptions(addApi(program.command('search <queue> [text]'), terminal), terminal),
    ['ready', 'delayed', 'in-flight'],
  )
    .description(
      `list the messages of a queue or of a topic with partitions, or those that match, without changing them (exit code ${EXIT.empty} if there are none)`,
    )
    .option(
      '-n, --max <count>',
      `maximum number of messages (default: ${ROWS_DEFAULT}, or all with --json)`,
      whole,
    )
    .option(
      '--json',
      'print each message whole, as one JSON object per line; `send --jsonl` reads this format',
    )
    .action((queue: string, text: string | undefined) =>
      list(new ApiClient(search), terminal, queue, {
        ...search.opts<Options>(),
        ...(text !== undefined && { text }),
      }),
    );

  const redrive = addSelection(addApi(program.command('redrive <queue> [refs...]'), terminal))
    .description('move chosen dead letters back to their source queues, each atomically')
    .option('--to <queue>', 'move them to this queue instead')
    .addOption(new Option('--body <text>', 'one message only: replace its body').conflicts('bodyFile'))
    .option('--body-file <path>', 'one message only: replace its body with this file')
    .option('--set <name=value>', 'one message only: set an attribute (repeatable)', pairs)
    .option('--unset <name...>', 'one message only: remove attributes')
    .action(async (queue: string, refs: readonly string[]) => {
      const options = redrive.opts<Options>();
      const api = new ApiClient(redrive);
      const selection = selectionOf(refs, options);
      const edit = editOf(refs, options);
      await warnOfNamesakes(api, terminal, queue, options.to);
      await take(api, terminal, {
        path: `queues/${inPath(queue)}/redrive`,
        body: { ...selection, to: options.to, edit },
        verb: 'redriven',
        options,
      });
    });

  const discard = addSelection(addApi(program.command('discard <queue> [refs...]'), terminal))
    .description('delete chosen messages')
    .option('-y, --yes', 'confirm deleting by a filter or with --all')
    .action(async (queue: string, refs: readonly string[]) => {
      const options = discard.opts<Options>();
      const body = selectionOf(refs, options);
      if (refs.length === 0 && options.yes !== true)
        throw new CommandFailure(EXIT.usage, [
          `This would delete every matching message from ${queue}. List them with \`polymq search\`, and add --yes to confirm.`,
        ]);
      const api = new ApiClient(discard);
      await warnOfNamesakes(api, terminal, queue);
      await take(api, terminal, {
        path: `queues/${inPath(queue)}/delete-messages`,
        body,
        verb: 'deleted',
        options,
      });
    });
}

function addFilter(command: Command, states: readonly string[]): Command {
  return command
    .option(
      '--text <text>',
      'the raw or decoded body, an attribute, a property or the id contains this text, in any case',
    )
    .option(
      '--field <path=value>',
      'the JSON body has this value, such as order.items.0.sku=A7 (repeatable)',
      pairs,
    )
    .option(
      '--attribute <name=value>',
      'the message has this attribute, header or property (repeatable)',
      pairs,
    )
    .addOption(new Option('--state <state>', 'which messages to look at').choices(states).default('ready'));
}

function addSelection(command: Command): Command {
  return addFilter(command, ['ready', 'delayed'])
    .option('--all', 'select all messages')
    .option('--json', "print each message's result as one JSON object per line");
}

function filterOf({ text, field, attribute }: Options): object {
  return { text, fields: field, attributes: attribute };
}

function selectionOf(refs: readonly string[], options: Options): object {
  const { text = '', field, attribute, all = false, state } = options;
  const hasFilter = text !== '' || (field ?? attribute) !== undefined;
  if ([refs.length > 0, hasFilter, all].filter(Boolean).length === 1)
    return refs.length > 0 ? { refs } : { filter: filterOf(options), state };
  throw new CommandFailure(EXIT.usage, [
    'Select the messages in one way: by the references that `polymq search` prints, by a filter (--text, --field, --attribute), or with --all.',
  ]);
}

function editOf(
  [ref, ...more]: readonly string[],
  { body, bodyFile, set, unset }: Options,
): object | undefined {
  if ((body ?? bodyFile ?? set ?? unset) === undefined) return undefined;
  if (ref === undefined || more.length > 0)
    throw new CommandFailure(EXIT.usage, ['An edit applies to one message. Give exactly one reference.']);
  const bytes = bodyFile === undefined ? undefined : readBody(bodyFile, '--body-file');
  const content = bytes === undefined ? { body } : { body: bytes.toString('base64'), bodyEncoding: 'base64' };
  if ((set ?? unset) === undefined) return content;
  const setAttributes = Object.entries(set ?? {}).map(([name, value]) => ({ name, value }));
  return { ...content, setAttributes, removeAttributes: unset };
}

async function list(api: ApiClient, terminal: Terminal, queue: string, options: Options): Promise<void> {
  const { json = false, max = json ? Infinity : ROWS_DEFAULT, state } = options;
  const topic = await warnOfNamesakes(api, terminal, queue);
  if (topic !== undefined && state !== 'ready')
    throw new CommandFailure(EXIT.usage, ["--state applies to queues. A topic's records have no state."]);
  if (topic !== undefined)
    return listRecords(api, terminal, topic, { ...options, max, filter: filterOf(options) });
  rejectRecordOptions(queue, options);
  const progress = new Progress(terminal, 'examined');
  const rows: v.InferOutput<typeof shown>[] = [];
  let [found, examined, partlyDecoded] = [0, 0, 0];
  let cursor: string | undefined;
  do {
    const asked = {
      filter: filterOf(options),
      state,
      cursor,
      whole: json,
      max: Math.min(max - found, CALL_MESSAGES_MAX),
    };
    const step = await api.post(searchStep, `queues/${inPath(queue)}/search`, asked);
    if (json) for (const one of step.messages) terminal.out(`${JSON.stringify(one)}\n`);
    else rows.push(...step.messages);
    await written(terminal);
    partlyDecoded += step.partlyDecoded;
    found += step.messages.length;
    cursor = step.cursor;
    if (!json || terminal.outIsTerminal !== true)
      progress.show((examined += step.examined), terminal.clock.now(), step.total);
  } while (cursor !== undefined && found < max);
  progress.end();
  warnOfPartlyDecoded(terminal, partlyDecoded);
  if (found === 0) {
    noteOtherStates(terminal, options);
    throw new CommandFailure(EXIT.empty, []);
  }
  if (json) return;
  terminal.out(tableOf(rows, state));
  if (cursor !== undefined) terminal.error(`Stopped after ${countOf(found)}. Use --max to list more.\n`);
}

/** A message that seems to be missing is often delayed, or held by a consumer. */
function noteOtherStates(terminal: Terminal, { state, json }: Options): void {
  if (state !== 'ready' || json === true) return;
  terminal.error(
    'Only ready messages were examined. `polymq search --state` also finds delayed and in-flight ones.\n',
  );
}

function warnOfPartlyDecoded(terminal: Terminal, count: number): void {
  if (count > 0)
    new Warnings(terminal).print([`${countOf(count)} did not match, but could be decoded only in part.`]);
}

function tableOf(rows: readonly v.InferOutput<typeof shown>[], state: string | undefined): string {
  type Row = (typeof rows)[number];
  const deadLetterColumns = [
    { heading: 'SOURCE', value: (row: Row) => row.deadLetter?.source ?? '' },
    { heading: 'REASON', value: (row: Row) => oneLine(row.deadLetter?.reason ?? '') },
  ];
  const dueColumn = {
    heading: 'DUE',
    value: ({ delayedUntil }: Row) =>
      delayedUntil === undefined ? '' : new Date(delayedUntil).toISOString(),
  };
  return table(rows, [
    { heading: 'REF', value: (row) => row.ref },
    { heading: 'ID', value: (row) => row.messageId },
    { heading: 'DELIVERIES', value: (row) => row.deadLetter?.deliveryCount ?? row.deliveryCount },
    ...(rows.some((row) => row.deadLetter !== undefined) ? deadLetterColumns : []),
    ...(state === 'delayed' ? [dueColumn] : []),
    { heading: 'BODY', value: (row) => readableBody(row) },
  ]);
}

/** Repeats a request until its search ends. Fails if any selected message was left. */
async function take(
  api: ApiClient,
  terminal: Terminal,
  { path, body, verb, options }: { path: string; body: object; verb: string; options: Options },
): Promise<void> {
  const progress = new Progress(terminal, verb);
  const left = new Map<string, number>();
  let [done, partlyDecoded] = [0, 0];
  let cursor: string | undefined;
  do {
    const step = await api.post(takeStep, path, { ...body, cursor });
    for (const one of step.results) {
      if (options.json === true) terminal.out(`${JSON.stringify(one)}\n`);
      const why =
        one.error ??
        (one.status === 'gone' ? 'Consumed, requeued or removed meanwhile.' : 'Held by a consumer.');
      if (one.status !== verb) left.set(why, (left.get(why) ?? 0) + 1);
    }
    done += step.done;
    partlyDecoded += step.partlyDecoded;
    cursor = step.cursor;
    if (options.json !== true) progress.show(done, terminal.clock.now());
  } while (cursor !== undefined);
  progress.end();
  warnOfPartlyDecoded(terminal, partlyDecoded);
  if (options.json !== true) terminal.out(`${countOf(done)} ${verb}\n`);
  if (done === 0 && left.size === 0) noteOtherStates(terminal, options);
  if (left.size > 0)
    throw new CommandFailure(
      EXIT.failed,
      [...left].map(([why, count]) => `${countOf(count)} not ${verb}: ${why}`),
    );
}
