import { Option, type Command } from 'commander';
import * as v from 'valibot';
import { SORT_KEYS } from '../../../ops/resources/types.ts';
import { addApi, ApiClient, ApiRefusal, inPath, withQuery } from '../client/api-client.ts';
import { PRECONDITION_FAILED } from './delete-queue.ts';
import {
  kindsAnswer,
  printDetail,
  printHistory,
  printKinds,
  printList,
  printRows,
  detail,
  historyAnswer,
  listAnswer,
} from './resource-output.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { timeOption, wholeFromZero } from '../messages/records.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { countOf } from '../terminal/table.ts';
import { keepingNumbers, keepNumberText } from '../../../base/exact-json.ts';
import { tryParseJson } from '../../../base/json.ts';
import { parseJson, withoutJsonComments } from '../../../input/files/json.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { FileError, readTextFile } from '../../../input/files/read-file.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { repeated } from '../broker/import-options.ts';
import { commaList } from '../repeated-flags.ts';

/** Most resources that are compared with a name that is given in place of an id. */
const CANDIDATES_MAX = 1000;

const purgeAnswer = v.object(fieldsOf(responses.PurgeResult, 'purged'));

type Define = (usage: string, description: string) => Command;

/** `polymq resources`, which manages the resources of every protocol through a running broker's admin API. */
export function resourcesCommand(program: Command, terminal: Terminal): void {
  const group = program
    .command('resources')
    .description(
      'list, create, change and delete queues, topics, subscriptions, consumer groups, exchanges, bindings, routes and aliases',
    );
  const define: Define = (usage, description) =>
    addApi(group.command(usage), terminal)
      .description(description)
      .option('--json', 'print one JSON object per line');
  readingCommands(define, terminal);
  changingCommands(define, terminal);
  resetCommand(define, terminal);
}

function readingCommands(define: Define, terminal: Terminal): void {
  const kinds = define('kinds [kind]', 'list the kinds of resources, or the fields of one kind').action(
    async (kind?: string) => {
      const all = (await new ApiClient(kinds).get(kindsAnswer, 'resource-kinds')).kinds;
      const found = all.filter((one) => one.kind === (kind ?? one.kind));
      if (found.length === 0)
        throw new CommandFailure(EXIT.usage, [
          `There is no kind '${kind ?? ''}'. The kinds are: ${all.map((one) => one.kind).join(', ')}.`,
        ]);
      printKinds(terminal, kinds, found, kind !== undefined);
    },
  );

  const list = define('list [search]', 'list resources, optionally only those whose names contain [search]')
    .option('--kind <kinds>', 'only these kinds, separated by commas', commaList)
    .option('--protocol <protocols>', 'only these protocols, separated by commas', commaList)
    .addOption(
      new Option('--sort <key>', 'sort by name, or by a figure, largest first')
        .choices(SORT_KEYS)
        .default('name'),
    )
    .option('--reverse', 'reverse the order')
    .option('-n, --max <count>', 'the most resources to list, up to 1000', '100')
    .option('--offset <count>', 'skip this many resources', '0')
    .action(async (search?: string) => {
      const { kind, protocol, sort, max, offset, reverse } = list.opts<Record<string, string | undefined>>();
      const order = (sort === 'name') === (reverse === undefined) ? 'asc' : 'desc';
      // The table counts built-in dead-letter queues on the rows of their parents.
      const nested = String(kind !== undefined || list.opts()['json'] === true);
      const path = withQuery('resources', { search, kind, protocol, nested, sort, order, max, offset });
      const { resources, total } = await new ApiClient(list).get(listAnswer, path);
      printList(terminal, list, resources);
      const end = Number(offset) + resources.length;
      if (end < total)
        terminal.error(
          `polymq: ${total - end} more resources match. Add --offset ${end} to see the next ones.\n`,
        );
    });

  const get = define(
    'get <kind> <name>',
    'show a resource with its settings, links, consumers and problems',
  ).action(async (kind: string, name: string) => {
    const api = new ApiClient(get);
    printDetail(terminal, get, await api.get(detail, await pathOf(api, kind, name)));
  });

  const history = define(
    'history [kind] [name]',
    'show the recent depths and rates of a resource, or of all queues',
  ).action(async (kind?: string, name?: string) => {
    if (kind !== undefined && name === undefined)
      throw new CommandFailure(EXIT.usage, ['Give both a kind and a name, or neither.']);
    const api = new ApiClient(history);
    const path =
      kind === undefined || name === undefined ? 'history' : `${await pathOf(api, kind, name)}/history`;
    printHistory(terminal, history, (await api.get(historyAnswer, path)).points);
  });
}

function changingCommands(define: Define, terminal: Terminal): void {
  const create = addDefinitionOptions(define('create <kind> [name]', 'create a resource')).action(
    async (kind: string, name?: string) => {
      const api = new ApiClient(create);
      const definition = await definitionOf(api, create, { kind, name });
      printDetail(terminal, create, await api.post(detail, `resources/${inPath(kind)}`, definition));
    },
  );

  const update = addDefinitionOptions(
    define('update <kind> <name>', 'change the given fields of a resource'),
  ).action(async (kind: string, name: string) => {
    const api = new ApiClient(update);
    const changes = await definitionOf(api, update, { kind });
    if (Object.keys(changes).length === 0)
      throw new CommandFailure(EXIT.usage, ['Say what to change with --set or --file.']);
    printDetail(terminal, update, await api.patch(detail, await pathOf(api, kind, name), changes));
  });

  /** The resource's path. Without `--yes`, fails if `counted` messages would be lost. */
  const confirmed = async (
    command: Command,
    kind: string,
    name: string,
    counted: readonly string[],
  ): Promise<string> => {
    const api = new ApiClient(command);
    const path = await pathOf(api, kind, name);
    if (command.opts()['yes'] === true) return path;
    const { stats, type, actions } = await api.get(detail, path);
    // The broker says why it cannot be done.
    if (Array.isArray(actions) && !actions.includes(command.name())) return path;
    const count = counted.reduce((sum, state) => sum + (stats[state] ?? 0), 0);
    if (count === 0) return path;
    throw new CommandFailure(EXIT.usage, [
      `This would delete ${countOf(count)} from ${type} '${name}'. Add --yes to confirm.`,
    ]);
  };

  const purge = define(
    'purge <kind> <name>',
    "delete a queue's ready and delayed messages, or the records of a topic with partitions",
  )
    .option('-y, --yes', 'confirm the purge')
    .action(async (kind: string, name: string) => {
      const path = await confirmed(purge, kind, name, ['ready', 'delayed', 'events']);
      const { purged } = await new ApiClient(purge).post(purgeAnswer, `${path}/purge`, {});
      const text = `${countOf(purged.ready + purged.delayed)} deleted`;
      terminal.out(`${purge.opts()['json'] === true ? JSON.stringify(purged) : text}\n`);
    });

  const stored = ['ready', 'delayed', 'inFlight', 'events'];
  const remove = define('delete <kind> <name>', 'delete a resource and its messages')
    .option('-y, --yes', 'delete it even if it holds messages')
    .action(async (kind: string, name: string) => {
      const path = await confirmed(remove, kind, name, stored);
      // A message may have come since the count.
      const ifEmpty = remove.opts()['yes'] === true ? undefined : 'true';
      await new ApiClient(remove)
        .delete(v.unknown(), withQuery(path, { ifEmpty }))
        .catch(async (error: unknown) => {
          if (error instanceof ApiRefusal && error.status === PRECONDITION_FAILED)
            await confirmed(remove, kind, name, stored);
          throw error;
        });
      terminal.out(
        `${remove.opts()['json'] === true ? JSON.stringify({ kind, name, deleted: true }) : `${kind} ${name} deleted`}\n`,
      );
    });
}

function resetCommand(define: Define, terminal: Terminal): void {
  const command = define(
    'reset-offsets <kind> <name>',
    'move the offsets of a consumer group that has no members',
  )
    .addOption(
      new Option('--to <place>', 'to the start or the end of each partition').choices(['earliest', 'latest']),
    )
    .option('--to-offset <offset>', 'to this offset', wholeFromZero)
    .option(
      '--to-time <time>',
      'to the first record at or after a time, such as 2026-01-31T09:00Z or 15m',
      timeOption(terminal),
    )
    .option('--shift <count>', 'by this many offsets; a negative number goes back', (text) =>
      text.startsWith('-') ? -wholeFromZero(text.slice(1)) : wholeFromZero(text),
    )
    .option('--topic <name>', 'only in this topic (default: all in which the group has offsets)')
    .option('--partition <number>', 'only in this partition', wholeFromZero)
    .option('--dry-run', 'show the new offsets, and change nothing')
    .action(async (kind: string, name: string) => {
      const {
        to,
        toOffset: offset,
        toTime: time,
        shift,
        topic,
        partition,
        dryRun,
      } = command.opts<Record<string, unknown>>();
      if ([to, offset, time, shift].filter((one) => one !== undefined).length !== 1)
        throw new CommandFailure(EXIT.usage, [
          'Give exactly one of --to, --to-offset, --to-time and --shift.',
        ]);
      const api = new ApiClient(command);
      const body = { to, offset, time, shift, topic, partition, dryRun };
      const { offsets } = await api.post(
        responses.OffsetReset,
        `${await pathOf(api, kind, name)}/reset-offsets`,
        body,
      );
      printRows(terminal, command, offsets, [
        { heading: 'TOPIC', value: (row) => row.topic },
        { heading: 'PARTITION', value: (row) => row.partition },
        { heading: 'BEFORE', value: (row) => row.before ?? '' },
        { heading: 'AFTER', value: (row) => row.after },
        { heading: 'LAG', value: (row) => row.lag },
      ]);
      if (dryRun === true) terminal.error('polymq: This was a dry run. Nothing was changed.\n');
    });
}

/** The path of the resource with this id or, failing that, with this name. */
export async function pathOf(api: ApiClient, kind: string, name: string): Promise<string> {
  const query = { kind, search: name, max: String(CANDIDATES_MAX) };
  const { resources } = await api.get(listAnswer, withQuery('resources', query));
  const ids = resources.some(({ id }) => id === name)
    ? []
    : resources.filter((one) => one.name === name).map(({ id }) => id);
  if (ids.length > 1)
    throw new CommandFailure(EXIT.usage, [
      `Several resources are named '${name}'. Give one of their ids: ${ids.join(', ')}`,
    ]);
  return `resources/${inPath(kind)}/${inPath(ids[0] ?? name)}`;
}

function addDefinitionOptions(command: Command): Command {
  return command
    .option(
      '-s, --set <field=value>',
      'set a field that `polymq resources kinds KIND` lists; repeatable',
      repeated,
    )
    .option('--file <file>', 'JSON file with the fields');
}

/** The definition that `--file`, `--set` and the name give. A field may be named by the last part of its path. */
async function definitionOf(
  api: ApiClient,
  command: Command,
  { kind, name }: { readonly kind: string; readonly name?: string | undefined },
): Promise<Table> {
  const { set = [], file } = command.opts<{ set?: readonly string[]; file?: string }>();
  const fields =
    (await api.get(kindsAnswer, 'resource-kinds')).kinds.find((one) => one.kind === kind)?.fields ?? [];
  let definition = file === undefined ? {} : readDefinition(file);
  // The first field says which resource it is.
  if (name !== undefined) definition = withValue(definition, fields[0]?.path ?? ['name'], name);
  for (const assignment of set) {
    const [, key, text = ''] = /^([^=]+)=(.*)$/s.exec(assignment) ?? [];
    if (key === undefined)
      throw new CommandFailure(EXIT.usage, [`--set: '${assignment}' must have the form FIELD=VALUE.`]);
    const field =
      fields.find(({ path }) => path.join('.') === key) ?? fields.find(({ path }) => path.at(-1) === key);
    const map = fields.find(({ path, type }) => type === 'map' && key.startsWith(`${path.join('.')}.`));
    const path =
      field?.path ?? (map ? [...map.path, key.slice(map.path.join('.').length + 1)] : key.split('.'));
    const isText = map !== undefined || field?.type === 'text' || field?.type === 'choice';
    const parsed = isText ? undefined : keepingNumbers(tryParseJson(text), text);
    definition = withValue(
      definition,
      path,
      parsed === undefined ? text : parsed,
      typeof parsed === 'number' ? text.trim() : undefined,
    );
  }
  return definition;
}

/** Changes the tables in place, because a copy would round their numbers. */
function withValue(
  table: Table,
  [first = '', ...rest]: readonly string[],
  value: unknown,
  numberText?: string,
): Table {
  const inner = Object.hasOwn(table, first) ? table[first] : undefined;
  if (rest.length === 0 && numberText !== undefined) keepNumberText(table, first, numberText);
  const member = rest.length === 0 ? value : withValue(isTable(inner) ? inner : {}, rest, value, numberText);
  return Object.defineProperty(table, first, { value: member, enumerable: true, configurable: true });
}

function readDefinition(file: string): Table {
  try {
    const text = readTextFile('--file', file);
    const definition = keepingNumbers(parseJson(text), withoutJsonComments(text));
    if (isTable(definition)) return definition;
    throw new CommandFailure(EXIT.usage, [`--file: ${file} must hold one JSON object.`]);
  } catch (error) {
    if (error instanceof ContentError)
      throw new CommandFailure(EXIT.usage, [`--file: ${error.inFile(file)}`]);
    throw error instanceof FileError ? new CommandFailure(EXIT.usage, [error.message]) : error;
  }
}
