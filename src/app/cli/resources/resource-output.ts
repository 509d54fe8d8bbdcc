import type { Command } from 'commander';
import * as v from 'valibot';
import { escapeLine, oneLine } from '../../../base/terminal-text.ts';
import { isTable } from '../../../input/schemas/read.ts';
import type { Terminal } from '../terminal/output.ts';
import { size, table, type Column } from '../terminal/table.ts';
import { receiverLine } from '../traces/receiver-text.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';

const statsShape = v.record(v.string(), v.number());
const names = { kind: v.string(), id: v.string(), type: v.string(), name: v.string() };
const summary = v.looseObject({ ...names, stats: statsShape, subscriptions: v.optional(v.number()) });
const field = v.looseObject({ path: v.array(v.string()), type: v.string(), help: v.string() });
const kind = v.looseObject({
  kind: v.string(),
  type: v.string(),
  actions: v.array(v.string()),
  fields: v.array(field),
});

export const problems = v.array(v.looseObject({ message: v.string() }));
export const kindsAnswer = v.object({ kinds: v.array(kind) });
export const listAnswer = v.object({ resources: v.array(summary), total: v.number() });
export const historyAnswer = v.object({ points: v.array(statsShape) });
export const detail = v.looseObject({
  ...summary.entries,
  related: v.array(v.looseObject({ ...names, relation: v.string(), direction: v.string() })),
  consumers: v.array(v.looseObject({ name: v.string(), kind: v.string() })),
  ...fieldsOf(
    responses.ResourceDetail,
    'receivers',
    'partitions',
    'readers',
    'state',
    'nextTimes',
    'members',
    'offsets',
    'offsetsTotal',
    'locks',
    'sessions',
    'sessionsTotal',
  ),
  problems,
});

type Stats = v.InferOutput<typeof statsShape>;

/** Prints one JSON object per row with `--json`, and otherwise a table. */
export function printRows<Row>(
  terminal: Terminal,
  command: Command,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
): void {
  if (command.opts()['json'] === true) for (const row of rows) terminal.out(`${JSON.stringify(row)}\n`);
  else terminal.out(table(rows, columns));
}

export function printKinds(
  terminal: Terminal,
  command: Command,
  kinds: readonly v.InferOutput<typeof kind>[],
  showsFields: boolean,
): void {
  if (showsFields) {
    printRows(
      terminal,
      command,
      kinds.flatMap(({ fields }) => fields),
      [
        { heading: 'FIELD', value: (row) => row.path.join('.') },
        {
          heading: 'TYPE',
          value: (row) => (Array.isArray(row['choices']) ? row['choices'].join('|') : row.type),
        },
        {
          heading: 'DEFAULT',
          value: (row) => (row['required'] === true ? '(required)' : formatValue(row['default'] ?? '')),
        },
        { heading: 'HELP', value: (row) => row.help },
      ],
    );
    return;
  }
  printRows(terminal, command, kinds, [
    { heading: 'KIND', value: (row) => row.kind },
    { heading: 'TYPE', value: (row) => row.type },
    { heading: 'ACTIONS', value: (row) => row.actions.join(', ') },
  ]);
}

function nameWithVhost({ name, definition }: v.InferOutput<typeof summary>): string {
  const vhost = isTable(definition) ? definition['vhost'] : undefined;
  return typeof vhost === 'string' && vhost !== '/' ? `${name} in ${vhost}` : name;
}

export function printList(
  terminal: Terminal,
  command: Command,
  resources: readonly v.InferOutput<typeof summary>[],
): void {
  printRows(terminal, command, resources, [
    { heading: 'KIND', value: (row) => row.kind },
    { heading: 'NAME', value: nameWithVhost },
    ...statsColumns((row: (typeof resources)[number]) => row.stats),
    { heading: 'CONSUMERS', value: (row) => row.subscriptions ?? row.stats['consumers'] ?? '' },
    ...Object.entries({
      blocked: 'BLOCKED',
      deadLetters: 'DEAD LETTERS',
      events: 'STORED',
      lag: 'LAG',
      backlog: 'BACKLOG',
    })
      .filter(([name]) => resources.some((one) => name in one.stats || name in unknownsOf(one)))
      .map(([name, heading]) => ({
        heading,
        value: (row: (typeof resources)[number]) => unknownsOf(row)[name] ?? row.stats[name] ?? '',
      })),
    ...(resources.some(stateOf) ? [{ heading: 'STATE', value: stateOf }] : []),
  ]);
}

/** Empty unless it is paused, or is a route or shovel that does not run. */
function stateOf({ definition, waiting, stats }: v.InferOutput<typeof summary>): string {
  if ('pausedAt' in stats || (isTable(definition) && definition['paused'] === true)) return 'paused';
  return typeof waiting === 'string' ? `blocked: ${waiting}` : '';
}

export function printHistory(terminal: Terminal, command: Command, points: readonly Stats[]): void {
  printRows(terminal, command, points, [
    { heading: 'TIME', value: (row) => new Date(row['at'] ?? 0).toISOString() },
    ...statsColumns((row: Stats) => row),
    { heading: 'DEAD LETTERS/S', value: (row) => row['deadLetterRate'] ?? 0 },
  ]);
}

export function printDetail(
  terminal: Terminal,
  command: Command,
  resource: v.InferOutput<typeof detail>,
): void {
  if (command.opts()['json'] === true) {
    terminal.out(`${JSON.stringify(resource)}\n`);
    return;
  }
  const { type, name, id, channel, addresses, definition, stats, subscriptions, related, consumers } =
    resource;
  const sections = {
    [`${type} ${name}`]: [...linesOf({ id, channel }), ...linesOf(addresses)],
    Settings: linesOf(definition),
    Now: linesOf({ state: resource.state, ...stats, ...unknownsOf(resource), subscriptions }),
    'Next times': resource.nextTimes?.map((time) => new Date(time).toISOString()) ?? [],
    ...partitionSections(resource),
    Sessions: sessionLines(resource),
    Links: related.map((one) => {
      const other = `${one.type} ${one.name}${one['missing'] === true ? ' (missing)' : ''}`;
      return one.direction === 'out' ? `${one.relation}: ${other}` : `${one.relation} of ${other}`;
    }),
    Consumers: resource.receivers?.map(receiverLine) ?? consumers.map((one) => `${one.kind} ${one.name}`),
    Problems: resource.problems.map(({ message }) => message),
  };
  for (const [heading, lines] of Object.entries(sections))
    if (lines.length > 0) terminal.out(`${[heading, ...lines].map(escapeLine).join('\n  ')}\n`);
}

/** The figures that apply to a resource, and that the broker may not know. */
function unknownsOf({ stats, role }: v.InferOutput<typeof summary>): Record<string, string | number> {
  if (role === 'reader') return { lag: lagText(stats) };
  return 'delivered' in stats && !('returned' in stats) ? { returned: 'unknown' } : {};
}

function lagText({
  lag,
  partitionsWithUnknownLag,
}: Partial<Record<'lag' | 'partitionsWithUnknownLag', number | undefined>>): string | number {
  if (lag === undefined) return 'unknown';
  return partitionsWithUnknownLag === undefined ? lag : `at least ${lag}`;
}

function tableLines<Row>(rows: readonly Row[], columns: Record<string, Column<Row>['value']>): string[] {
  const headed = Object.entries(columns).map(([heading, value]) => ({ heading, value }));
  return rows.length === 0 ? [] : table(rows, headed).trimEnd().split('\n');
}

function sessionLines({ sessions = [], sessionsTotal = 0 }: v.InferOutput<typeof detail>): readonly string[] {
  const lines = tableLines(sessions, {
    SESSION: (row) => row.id,
    READY: (row) => row.ready,
    'IN FLIGHT': (row) => row.inFlight,
    DELAYED: (row) => row.delayed,
    'HELD BY': (row) => row.connection?.address ?? row.consumer ?? '',
    UNTIL: (row) => (row.lockedUntil === undefined ? '' : new Date(row.lockedUntil).toISOString()),
    STATE: (row) => (row.stateSetAt === undefined ? '' : oneLine(row.state?.body ?? '(too large to show)')),
  });
  return sessionsTotal > sessions.length
    ? [...lines, `${sessionsTotal - sessions.length} more are not shown.`]
    : lines;
}

/** The tables of a topic with partitions and of a consumer group. */
function partitionSections(resource: v.InferOutput<typeof detail>): Record<string, readonly string[]> {
  const { partitions = [], readers = [], members = [], offsets = [], offsetsTotal = 0 } = resource;
  return {
    Partitions: tableLines(partitions, {
      PARTITION: (row) => row.partition,
      START: (row) => row.start,
      END: (row) => row.end,
      SIZE: (row) => size(row.bytes),
      'OPEN TRANSACTION AT': (row) => row.openTransactionAt ?? '',
    }),
    Groups: tableLines(readers, {
      GROUP: (row) => row.name,
      MEMBERS: (row) => row.consumers,
      LAG: lagText,
    }),
    Members: tableLines(members, {
      'CLIENT ID': (row) => row.clientId,
      HOST: (row) => row.host,
      ASSIGNMENT: (row) => row.assignment.map((one) => `${one.topic} ${one.partitions.join()}`).join('; '),
      ID: (row) => row.id,
    }),
    'Acquired records': tableLines(resource.locks ?? [], {
      MEMBER: (row) => row.member,
      TOPIC: (row) => row.topic,
      PARTITION: (row) => row.partition,
      OFFSETS: (row) => `${row.first}-${row.last}`,
      DELIVERY: (row) => row.deliveries,
    }),
    Offsets: [
      ...tableLines(offsets, {
        TOPIC: (row) => row.topic,
        PARTITION: (row) => row.partition,
        COMMITTED: (row) => row.committed ?? '',
        END: (row) => row.end,
        LAG: lagText,
        MEMBER: (row) => row.member ?? '',
      }),
      ...(offsetsTotal > offsets.length ? [`${offsetsTotal - offsets.length} more are not shown.`] : []),
    ],
  };
}

/** A duration for people: 45 s, 12 min or 3 h. */
export function duration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

function statsColumns<Row>(statsOf: (row: Row) => Stats): readonly Column<Row>[] {
  const column = (heading: string, name: string): Column<Row> => ({
    heading,
    value: (row) => statsOf(row)[name] ?? '',
  });
  const age = (ms = 0): string => (ms === 0 ? '' : duration(ms));
  return [
    column('READY', 'ready'),
    column('IN FLIGHT', 'inFlight'),
    { heading: 'OLDEST', value: (row) => age(statsOf(row)['oldestAgeMs']) },
    column('IN/S', 'inRate'),
    column('OUT/S', 'outRate'),
  ];
}

/** One `path: value` for each value in nested objects. */
function linesOf(value: unknown, path: readonly string[] = []): readonly string[] {
  if (isTable(value))
    return Object.entries(value).flatMap(([name, inner]) => linesOf(inner, [...path, name]));
  return value === undefined ? [] : [`${path.join('.')}: ${formatValue(value)}`];
}

function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
