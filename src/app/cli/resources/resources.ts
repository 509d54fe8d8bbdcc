import { Option, type Command } from 'commander';
import { SORT_KEYS } from '../../../ops/resources/types.ts';
import { addApi, ApiClient, withQuery } from '../client/api-client.ts';
import { changingCommands, type Define } from './change-commands.ts';
import { pathOf } from './resource-path.ts';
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
import { responses } from '../client/response-fields.ts';
import { commaList } from '../repeated-flags.ts';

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
      text.startsWith('-') ? -wholeFromZero(text.slice(1)) : wholeFromZero(text.replace(/^\+/, '')),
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
