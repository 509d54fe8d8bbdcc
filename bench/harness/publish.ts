import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatted } from '../../scripts/formatted.ts';
import { describeChart, drawChart, type Bar } from './chart.ts';
import { HEADLINE_ROWS, headlineRowOf, headlineTable } from './headline.ts';
import { REPOSITORY } from './paths.ts';
import {
  advantage,
  BASELINE,
  formatAdvantage,
  formatCpu,
  formatNumber,
  markdownTable,
  readResults,
  standing,
  type Results,
  type Row,
} from './report.ts';

/** The runs that the page shows, kept so that a later run can replace some of their rows. */
const PUBLISHED = join(REPOSITORY, 'bench', 'published.json');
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
  'no-threads': 'No I/O threads',
  'one-node': 'One node',
  release: 'The last release',
  mosquitto: 'Mosquitto',
  nats: 'NATS',
  'nats-sync': 'NATS with sync',
  'fauxqs-sqlite': 'fauxqs with SQLite',
};

const HEAD = ['Workload', 'Polymq', 'Peer', 'Its figure', 'Polymq is', 'Id'];
const INTERVAL = 'the 95 % confidence interval';

const isHeadlineRun = ({ command }: Results): boolean => command.includes('--headline');
/** The version is followed by its commit. */
const releaseOf = ({ versions }: Results): string | undefined => versions['Polymq']?.split(' ')[0];
const isHeadlineRow = (row: Row): boolean => headlineRowOf(row) !== undefined;

/** Merges results files into the README, the performance pages and the chart. */
export async function publish(files: readonly string[]): Promise<void> {
  const earlier = existsSync(PUBLISHED) ? (JSON.parse(readFileSync(PUBLISHED, 'utf8')) as Results[]) : [];
  const runs = files.map(readResults).reduce(merge, earlier);
  const all = runs.flatMap(({ table }) => table);
  const rows = HEADLINE_ROWS.flatMap((wanted) => all.find((row) => headlineRowOf(row) === wanted) ?? []);
  await replaceResults('README.md', readmeTable(rows));
  await replaceResults('docs/performance.md', headlineSection(rows, keepRows(runs, isHeadlineRow)));
  await replaceResults(
    'docs/internals/performance-details.md',
    section(keepRows(runs, (row) => !isHeadlineRow(row))),
  );
  await writeFormatted(PUBLISHED, JSON.stringify(runs));
  writeFileSync(join(REPOSITORY, 'docs', CHART), drawChart(barsOf(rows)));
}

/**
 * Adds a run. Only a complete headline run replaces the rows of the last one. Any other run replaces the other rows of its ids,
 * which include a headline row that is newer than the last headline run. The runs of other releases are dropped.
 */
export function merge(published: readonly Results[], run: Results): Results[] {
  const earlier = published.filter((one) => releaseOf(one) === releaseOf(run));
  if (!isHeadlineRun(run) && published.some(isHeadlineRun) && !earlier.some(isHeadlineRun))
    throw new Error(`Cannot publish: publish a headline run of Polymq ${String(releaseOf(run))} first.`);
  if (isHeadlineRun(run)) {
    const failed = headlineTable(run.table).find(({ ours }) => ours === undefined);
    if (failed !== undefined) throw new Error(`Cannot publish: the row "${failed.measure}" has no result.`);
    return [run, ...keepRows(earlier, (row) => !isHeadlineRow(row))];
  }
  const added = withoutBaseline(run);
  const ids = new Set(added.table.map(({ id }) => id));
  const inHeadlineRun = new Set(earlier.find(isHeadlineRun)?.table.map(headlineRowOf));
  const stays = (row: Row): boolean => isHeadlineRow(row) && inHeadlineRun.has(headlineRowOf(row));
  return [
    ...keepRows(earlier, (row) => stays(row) || !ids.has(row.id)),
    ...keepRows([added], (row) => !stays(row)),
  ];
}

function keepRows(runs: readonly Results[], isKept: (row: Row) => boolean): Results[] {
  return runs
    .map((run) => ({ ...run, table: run.table.filter(isKept) }))
    .filter(({ table }) => table.length > 0);
}

async function replaceResults(path: string, text: string): Promise<void> {
  const file = join(REPOSITORY, path);
  const page = readFileSync(file, 'utf8');
  const begin = page.indexOf(BEGIN);
  const end = page.indexOf(END);
  if (begin < 0 || end < begin)
    throw new Error(`Cannot publish: ${path} needs the lines ${BEGIN} and ${END}.`);
  await writeFormatted(file, `${page.slice(0, begin)}${BEGIN}\n\n${text}\n\n${page.slice(end)}`);
}

/** The README leaves the ids, and the CPU times beside the rates, to the performance page. */
export function readmeTable(rows: readonly Row[]): string {
  const shown = (cells: readonly string[]): string[] => cells.filter((_, at) => HEAD[at] !== 'Id');
  const lines = rows.flatMap((row) => {
    const measure = headlineRowOf(row)?.readme;
    return measure === undefined ? [] : [shown(cellsOf({ ...row, measure, cpuMicros: undefined }))];
  });
  return [
    markdownTable(shown(HEAD), lines),
    `Better is a higher rate or less time. In brackets is ${INTERVAL}.`,
  ].join('\n\n');
}

function legendOf(rows: readonly Row[]): string[] {
  const showsCpu = rows.some((row) => formatCpu(row, 'ours') !== '');
  return showsCpu ? [`In brackets are the server’s CPU time for each message, and ${INTERVAL}.`] : [];
}

function headlineSection(rows: readonly Row[], runs: readonly Results[]): string {
  return [
    markdownTable(HEAD, rows.map(cellsOf)),
    ...legendOf(rows),
    `![${describeChart(barsOf(rows))} The table above has the figures.](${CHART})`,
    runs.map((run) => describeRun(run, runs.length > 1)).join('\n'),
  ].join('\n\n');
}

/** Rows without a peer get a table without the columns of the comparison. */
function tablesOf(rows: readonly Row[]): string[] {
  const own = (cells: readonly string[]): string[] =>
    cells.filter((_, at) => ['Workload', 'Polymq', 'Id'].includes(HEAD[at] ?? ''));
  const compared = rows.filter(({ against }) => against !== '').map(cellsOf);
  const alone = rows.filter(({ against }) => against === '').map((row) => own(cellsOf(row)));
  return [
    ...(compared.length > 0 ? [markdownTable(HEAD, compared)] : []),
    ...(alone.length > 0 ? [markdownTable(own(HEAD), alone)] : []),
  ];
}

/** The tables of all other rows. */
export function section(runs: readonly Results[]): string {
  return [
    ...groupsOf(runs).flatMap(({ title, rows }) => [`### ${title}`, ...tablesOf(rows), ...legendOf(rows)]),
    '### Commands, hardware and versions',
    runs.map((run) => describeRun(run, runs.length > 1)).join('\n'),
  ].join('\n\n');
}

/** A comparison with another build guards against regressions, and tells readers nothing about this one. A figure without a peer stays. */
function withoutBaseline(run: Results): Results {
  const hasPeer = ({ id, measure }: Row): boolean =>
    run.table.some((one) => one.id === id && one.measure === measure && one.against !== BASELINE);
  const alone = (row: Row): Row => ({
    ...row,
    against: '',
    other: undefined,
    interval: undefined,
    target: undefined,
    cpuMicros: row.cpuMicros && { ...row.cpuMicros, other: undefined },
  });
  return {
    ...run,
    command: run.command.replace(/ --baseline \S+/, ''),
    versions: Object.fromEntries(Object.entries(run.versions).filter(([name]) => name !== BASELINE)),
    table: run.table.flatMap((row) => (row.against !== BASELINE ? row : hasPeer(row) ? [] : alone(row))),
  };
}

/** The figures that an application sees come first. */
function groupsOf(runs: readonly Results[]): { title: string; rows: Row[] }[] {
  const rows = runs.flatMap(({ table }) => table);
  const isReal = ({ id }: Row): boolean => /^(real|kafka)-/.test(id);
  const isCluster = ({ id }: Row): boolean => id.startsWith('cluster-');
  const isProduction = ({ id }: Row): boolean => id.startsWith('production-');
  return [
    { title: 'In the shape of production', rows: rows.filter(isProduction) },
    { title: 'With real clients', rows: rows.filter(isReal) },
    {
      title: 'With minimal clients',
      rows: rows.filter((row) => !isReal(row) && !isCluster(row) && !isProduction(row)),
    },
    { title: 'In a cluster', rows: rows.filter(isCluster) },
  ].filter((group) => group.rows.length > 0);
}

function cellsOf(row: Row): string[] {
  const figure = (value: number | undefined): string =>
    Number.isFinite(value) ? `${formatNumber(value)} ${row.unit}` : 'not measured';
  const comparison = [peerOf(row), figure(row.other) + formatCpu(row, 'other'), formatAdvantage(row)];
  return [
    row.measure,
    figure(row.ours) + formatCpu(row, 'ours'),
    ...(row.against === '' ? ['–', '–', '–'] : comparison),
    `\`${row.id}\``,
  ];
}

function peerOf({ against }: Row): string {
  return PEER_TITLES[against] ?? against;
}

function barsOf(rows: readonly Row[]): Bar[] {
  return rows.flatMap((row) => {
    const lead = advantage(row);
    const label = row.measure.replaceAll('`', '');
    return lead === undefined
      ? []
      : [{ label, peer: peerOf(row), advantage: lead, isLevel: standing(row) === 'level' }];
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
  writeFileSync(filepath, await formatted(filepath, text));
}
