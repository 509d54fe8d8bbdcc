import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import { join } from 'node:path';
import { commandOf, type BenchOptions } from './options.ts';
import { RESULTS } from './paths.ts';
import type { Interval } from './stats.ts';
import { versions } from './versions.ts';

/** The name of the build that `--baseline` selects. */
export const BASELINE = 'baseline';
const REASON_CHARACTERS_MAX = 800;

/** One line of the table: Polymq's figure, and the figure that it is compared with. */
export interface Row {
  readonly id: string;
  readonly measure: string;
  readonly unit: string;
  readonly ours: number | undefined;
  /** The contender that `other` belongs to. Empty if there is no comparison. */
  readonly against: string;
  readonly other: number | undefined;
  /** The 95 % confidence interval of `ours / other`. A single sample has none. */
  readonly interval?: Interval | undefined;
  readonly rounds?: number | undefined;
  /** Each server's CPU time for one message. It tells them apart when the client limits both rates. */
  readonly cpuMicros?: Readonly<Record<'ours' | 'other', number | undefined>> | undefined;
  /** The target for `ours / other`, or for `ours` itself if there is no comparison. */
  readonly target?: { readonly kind: 'at-least' | 'at-most'; readonly value: number } | undefined;
  /** Needed only if neither the unit nor the target shows that a smaller figure is better. */
  readonly lowerIsBetter?: boolean | undefined;
  readonly note?: string | undefined;
}

export interface Measurement {
  readonly rows: readonly Row[];
  /** The samples, for the results file. */
  readonly details: unknown;
}

/** One run of the benchmark, as stored in bench/results. */
export interface Results {
  readonly at: string;
  readonly command: string;
  readonly machine: {
    readonly node: string;
    readonly cores: number;
    readonly processor: string;
    readonly memoryGiB: number;
  };
  readonly versions: Readonly<Record<string, string>>;
  readonly table: readonly Row[];
}

export type Verdict = 'met' | 'NOT MET' | 'uncertain' | 'not measured' | '';

export function ratio(row: Row): number | undefined {
  // A results file has null where a figure is not a number.
  const value = (row.ours ?? Number.NaN) / (row.against === '' ? 1 : (row.other ?? Number.NaN));
  return Number.isFinite(value) ? value : undefined;
}

/** How many times better Polymq is than the other side, whichever direction is better. Below 1, Polymq is behind. */
export function advantage(row: Row): number | undefined {
  const value = ratio(row);
  if (row.against === '' || value === undefined || value === 0) return undefined;
  return isLowerBetter(row) ? 1 / value : value;
}

function isLowerBetter({ lowerIsBetter, unit, target }: Row): boolean {
  return lowerIsBetter ?? (['µs', 'ms', 's', 'MiB'].includes(unit) || target?.kind === 'at-most');
}

/** Undefined without a confidence interval, because a single sample cannot tell. */
export function standing(row: Row): 'ahead' | 'behind' | 'level' | undefined {
  const lead = advantage(row);
  if (lead === undefined || row.interval === undefined) return undefined;
  if (row.interval[0] <= 1 && row.interval[1] >= 1) return 'level';
  return lead > 1 ? 'ahead' : 'behind';
}

/** A target that lies within the confidence interval is neither met nor missed. */
export function verdict(row: Row): Verdict {
  const { target } = row;
  if (target === undefined) return '';
  const value = ratio(row);
  if (value === undefined) return 'not measured';
  const isMet = (one: number): boolean =>
    target.kind === 'at-least' ? one >= target.value : one <= target.value;
  const ends = row.interval ?? [value];
  if (ends.every(isMet)) return 'met';
  return ends.some(isMet) ? 'uncertain' : 'NOT MET';
}

/** The table for the terminal, followed by the notes. */
export function table(rows: readonly Row[]): string {
  const head = [
    'measure',
    'unit',
    'ours',
    'against',
    'its figure',
    'ratio',
    'rounds',
    'standing',
    'target',
    'verdict',
  ];
  const lines = rows.map((row) => [
    row.measure,
    row.unit,
    formatNumber(row.ours) + formatCpu(row, 'ours'),
    ...(row.against === ''
      ? ['–', '–', '–']
      : [row.against, formatNumber(row.other) + formatCpu(row, 'other'), formatRatio(row)]),
    String(row.rounds ?? '–'),
    standing(row) ?? '–',
    formatTarget(row),
    verdict(row),
  ]);
  const notes = new Set(
    rows.flatMap(({ id, note = '' }) => note.split('; ').flatMap((part) => (part ? `${id}: ${part}` : []))),
  );
  return [markdownTable(head, lines), '', ...notes].join('\n');
}

export function markdownTable(head: readonly string[], lines: readonly (readonly string[])[]): string {
  const widths = head.map((title, column) =>
    Math.max(title.length, ...lines.map((line) => (line[column] ?? '').length)),
  );
  const format = (line: readonly string[]): string =>
    `| ${line.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`;
  return [head, widths.map((width) => '-'.repeat(width)), ...lines].map(format).join('\n');
}

/** Writes a run to bench/results, and returns the file's path. */
export function writeResults(
  options: BenchOptions,
  rows: readonly Row[],
  details: readonly unknown[],
): string {
  const results: Results = {
    at: new Date().toISOString(),
    command: commandOf(options),
    machine: {
      node: process.version,
      cores: cpus().length,
      processor: cpus()[0]?.model ?? '',
      memoryGiB: Math.round(totalmem() / 2 ** 30),
    },
    versions: versions(),
    table: rows.map((row) => ({ ...row, ratio: ratio(row), verdict: verdict(row) })),
  };
  mkdirSync(RESULTS, { recursive: true });
  const path = join(RESULTS, `${results.at.replaceAll(/[:.]/g, '-')}.json`);
  writeFileSync(path, `${JSON.stringify({ ...results, options, details }, undefined, 2)}\n`);
  return path;
}

export function readResults(file: string): Results {
  const { at, command, machine, versions, table } = JSON.parse(
    readFileSync(file, 'utf8'),
  ) as Partial<Results>;
  if (!at || !command || !machine || !versions || !table)
    throw new Error(`${file} is not a results file of this version of the benchmark.`);
  const failed = table.find(hasFailed);
  if (failed !== undefined)
    throw new Error(`Cannot use ${file}, because the row "${failed.measure}" failed: ${failed.note ?? ''}`);
  // Notes can quote paths of the machine.
  return { at, command, machine, versions, table: table.map((row) => ({ ...row, note: undefined })) };
}

/** Whether a load of the row ended with an error or lost messages. */
export function hasFailed({ note = '' }: Row): boolean {
  return /FAILED|LOST [1-9]/.test(note);
}

/** An error as one line of a note. A long one loses its middle, because a server's output ends with the cause. */
export function reasonOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  const line = text.replaceAll(/[\s;]+/g, ' ');
  const half = REASON_CHARACTERS_MAX / 2;
  return line.length <= REASON_CHARACTERS_MAX ? line : `${line.slice(0, half)} … ${line.slice(-half)}`;
}

export function formatRatio(row: Row): string {
  const interval = row.interval === undefined ? '' : ` (${row.interval.map(formatNumber).join('–')})`;
  return formatNumber(ratio(row)) + interval;
}

/** How many times better or worse Polymq is, with the confidence interval. The words mean the same for a rate and for a cost. */
export function formatAdvantage(row: Row): string {
  const lead = advantage(row);
  if (lead === undefined) return '–';
  const factorOf = (value: number): number => Math.max(value, 1 / value);
  const inWords = (value: number): string =>
    `${formatFactor(factorOf(value))}× ${value < 1 ? 'worse' : 'better'}`;
  if (row.interval === undefined) return `${inWords(lead)} (one sample)`;
  const ends = row.interval.map((end) => (isLowerBetter(row) ? 1 / end : end)).sort((a, b) => a - b);
  if (standing(row) === 'level') return `level (${ends.map(inWords).join(' to ')})`;
  const range = ends
    .map(factorOf)
    .sort((a, b) => a - b)
    .map(formatFactor)
    .join('–');
  return `${lead < 1 ? `**${inWords(lead)}**` : inWords(lead)} (${range})`;
}

/** A factor of 1 or more. */
export function formatFactor(factor: number): string {
  return factor.toFixed(factor >= 10 ? 0 : factor >= 2 ? 1 : 2);
}

/** What follows a rate in its cell. It is empty if the CPU time was not measured. */
export function formatCpu({ cpuMicros }: Row, side: 'ours' | 'other'): string {
  const micros = cpuMicros?.[side];
  return Number.isFinite(micros) ? ` (${formatNumber(micros)} µs)` : '';
}

function formatTarget({ target }: Row): string {
  return target === undefined ? '–' : `${target.kind === 'at-least' ? '≥' : '≤'} ${String(target.value)}`;
}

export function formatNumber(figure: number | undefined): string {
  const value = figure ?? Number.NaN;
  if (Number.isNaN(value)) return '?';
  if (value >= 100) return Math.round(value).toLocaleString('en-US');
  if (value > 0 && value < 0.1) return value.toPrecision(2);
  return value.toFixed(value >= 10 ? 1 : 2);
}
