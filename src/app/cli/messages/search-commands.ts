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
import { warnOfNamesakes } from '../broker/warnings.ts';
import { MESSAGE_STATES } from '../../../core/browse-types.ts';
import { dryRunAnswer } from './dry-run.ts';
import { noteOtherStates, progressFields, take, warnOfPartlyDecoded, type TakeBody } from './take.ts';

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
const searchStep = v.object({ messages: v.array(shown), ...progressFields });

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
  readonly rate?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

/** `polymq search|redrive|discard`. */
export function searchCommands(program: Command, terminal: Terminal): void {
  const search = addFilter(
    addRecordOptions(addApi(program.command('search <queue> [text]'), terminal), terminal),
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
    .option('--rate <count>', 'move at most this many messages a second', whole)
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
        body: { ...selection, to: options.to, edit, rate: options.rate },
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
      const api = new ApiClient(discard);
      await warnOfNamesakes(api, terminal, queue);
      const path = `queues/${inPath(queue)}/delete-messages`;
      if (refs.length === 0 && options.yes !== true && options.dryRun !== true) {
        const { report } = await api.post(dryRunAnswer, path, { ...body, dryRun: true });
        throw new CommandFailure(EXIT.usage, [report.summary, ...report.details, 'Add --yes to confirm.']);
      }
      await take(api, terminal, { path, body, verb: 'deleted', options });
    });
}

function addFilter(command: Command): Command {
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
    .addOption(
      new Option('--state <state>', 'which messages to look at').choices(MESSAGE_STATES).default('ready'),
    );
}

function addSelection(command: Command): Command {
  return addFilter(command)
    .option('--all', 'select all messages')
    .option('--dry-run', 'say what would happen, and change nothing')
    .option('--json', "print each message's result as one JSON object per line");
}

function filterOf({ text, field, attribute }: Options): object {
  return { text, fields: field, attributes: attribute };
}

function selectionOf(refs: readonly string[], options: Options): TakeBody {
  const { text = '', field, attribute, all = false, state } = options;
  const hasFilter = text !== '' || (field ?? attribute) !== undefined;
  if ([refs.length > 0, hasFilter, all].filter(Boolean).length === 1)
    return refs.length > 0 ? { refs, state } : { filter: filterOf(options), state };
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
