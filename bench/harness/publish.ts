import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { describeChart, drawChart, type Bar } from './chart.js';
import { REPOSITORY } from './paths.js';
import { advantage, BASELINE, formatNumber, markdownTable, ratio, type Results, type Row } from './report.js';

/** The runs that the page shows, kept so that a later run can replace some of their rows. */
const PUBLISHED = join(REPOSITORY, 'bench', 'published.json');
const PAGE = join(REPOSITORY, 'docs', 'performance.md');
const CHART = 'performance.svg';
const [BEGIN, END] = ['<!-- results:begin -->', '<!-- results:end -->'];

const PEER_TITLES: Readonly<Record<string, string>> = {
  rabbitmq: 'RabbitMQ',
  elasticmq: 'ElasticMQ',
  emulator: 'Google’s emulator',
  kafka: 'Kafka',
  'kafka-sync': 'Kafka with sync',
  'own-amqp': 'Polymq’s AMQP 0-9-1',
  'own-sns': 'Polymq’s SNS',
  mosquitto: 'Mosquitto',
  nats: 'NATS',
  'nats-sync': 'NATS with sync',
  'fauxqs-sqlite': 'fauxqs with SQLite',
};

/** Merges results files into the tables and the chart of the performance page. */
export async function publish(files: readonly string[]): Promise<void> {
  const earlier = existsSync(PUBLISHED) ? (JSON.parse(readFileSync(PUBLISHED, 'utf8')) as Results[]) : [];
  const runs = files.map(readResults).reduce(merge, earlier);
  const page = readFileSync(PAGE, 'utf8');
  const [begin, end] = [page.indexOf(BEGIN), page.indexOf(END)];
  if (begin < 0 || end < begin)
    throw new Error(`Cannot publish: ${PAGE} needs the lines ${BEGIN} and ${END}.`);
  await writeFormatted(PAGE, `${page.slice(0, begin)}${BEGIN}\n\n${section(runs)}\n\n${page.slice(end)}`);
  await writeFormatted(PUBLISHED, JSON.stringify(runs));
  writeFileSync(join(PAGE, '..', CHART), drawChart(barsOf(runs)));
}

/** Adds a run. Its rows replace all earlier rows with the same ids. */
export function merge(earlier: readonly Results[], run: Results): Results[] {
  const added = withoutBaseline(run);
  const ids = new Set(added.table.map(({ id }) => id));
  const kept = earlier.map((one) => ({ ...one, table: one.table.filter(({ id }) => !ids.has(id)) }));
  return [...kept, added].filter((one) => one.table.length > 0);
}

/** The Markdown between the markers. */
export function section(runs: readonly Results[]): string {
  const head = ['Workload', 'Polymq', 'Peer', 'Its figure', 'Ratio', 'Ahead', 'Id'];
  return [
    `![${describeChart(barsOf(runs))} The tables below have the figures.](${CHART})`,
    ...groupsOf(runs).flatMap(({ title, rows }) => [`### ${title}`, markdownTable(head, rows.map(cellsOf))]),
    '### Commands, hardware and versions',
    runs.map((run) => describeRun(run, runs.length > 1)).join('\n'),
  ].join('\n\n');
}

/** A comparison with another build guards against regressions, and tells readers nothing about this one. */
function withoutBaseline(run: Results): Results {
  return {
    ...run,
    command: run.command.replace(/ --baseline \S+/, ''),
    versions: Object.fromEntries(Object.entries(run.versions).filter(([name]) => name !== BASELINE)),
    table: run.table.filter(({ against }) => against !== BASELINE),
  };
}

/** Real clients come first, because their figures are the ones that an application sees. */
function groupsOf(runs: readonly Results[]): { title: string; rows: Row[] }[] {
  const rows = runs.flatMap(({ table }) => table);
  const isReal = ({ id }: Row): boolean => /^(real|kafka)-/.test(id);
  return [
    { title: 'With real clients', rows: rows.filter(isReal) },
    { title: 'With minimal clients', rows: rows.filter((row) => !isReal(row)) },
  ].filter((group) => group.rows.length > 0);
}

function readResults(file: string): Results {
  const { at, command, machine, versions, table } = JSON.parse(
    readFileSync(file, 'utf8'),
  ) as Partial<Results>;
  if (!at || !command || !machine || !versions || !table)
    throw new Error(`Cannot publish ${file}: it is not a results file of this version of the benchmark.`);
  // Notes can quote paths of the machine.
  return { at, command, machine, versions, table: table.map((row) => ({ ...row, note: undefined })) };
}

function cellsOf(row: Row): string[] {
  const figure = (value: number | undefined): string =>
    Number.isFinite(value) ? `${formatNumber(value)} ${row.unit}` : 'not measured';
  const comparison = [
    peerOf(row),
    figure(row.other),
    ratio(row) === undefined ? '–' : formatNumber(ratio(row)),
  ];
  const lead = advantage(row);
  const ahead = lead === undefined ? '–' : lead >= 1 ? 'Polymq' : `**${peerOf(row)}**`;
  return [
    row.measure,
    figure(row.ours),
    ...(row.against === '' ? ['–', '–', '–'] : comparison),
    ahead,
    `\`${row.id}\``,
  ];
}

function peerOf({ against }: Row): string {
  return PEER_TITLES[against] ?? against;
}

function barsOf(runs: readonly Results[]): Bar[] {
  return groupsOf(runs)
    .flatMap(({ rows }) => rows)
    .flatMap((row) => {
      const lead = advantage(row);
      const label = row.measure.replaceAll('`', '');
      return lead === undefined ? [] : [{ label, peer: peerOf(row), advantage: lead }];
    });
}

function describeRun({ at, command, machine, versions, table }: Results, listsIds: boolean): string {
  const { processor, cores, memoryGiB, node } = machine;
  const ids = [...new Set(table.map(({ id }) => `\`${id}\``))].join(', ');
  const software = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  return [
    `- **Command:** \`${command}\`, run on ${at.slice(0, 10)}${listsIds ? `, for ${ids}` : ''}.`,
    `  - Hardware: ${processor}, ${String(cores)} cores, ${String(memoryGiB)} GiB of memory, Linux.`,
    `  - Versions: ${[`Node.js ${node.replace('v', '')}`, ...software].join(', ')}.`,
  ].join('\n');
}

async function writeFormatted(filepath: string, text: string): Promise<void> {
  writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
}
