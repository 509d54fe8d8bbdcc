/** The pauses of one round, in milliseconds. */
export interface Pauses {
  /** From the start of a fault until every queue was back, while the fault lasted. */
  readonly failover?: number;
  /** From the end of a fault until every queue was back. */
  readonly recovery?: number;
  /** The longest of any protocol's library, with its time-outs and back-off. */
  readonly sends?: number;
  readonly receives?: number;
}

const COLUMNS = [
  ['failover', 'every queue is back'],
  ['recovery', 'back after its end'],
  ['sends', "libraries' sends"],
  ['receives', "libraries' receives"],
] as const;

export function formatSeconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function formatSpread(values: readonly number[]): string {
  if (values.length === 0) return '-';
  const sorted = [...values].sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  const median = (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2;
  return `${formatSeconds(median)} / ${formatSeconds(sorted.at(-1)!)}`;
}

/** A table with one row for each fault. */
export function formatPauses(trials: ReadonlyMap<string, readonly Pauses[]>): string {
  const head = ['median / worst pause in s', 'trials', ...COLUMNS.map(([, title]) => title)];
  const rows = [...trials]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, all]) => [
      name,
      String(all.length),
      ...COLUMNS.map(([key]) => formatSpread(all.flatMap((one) => one[key] ?? []))),
    ]);
  const table = [head, ...rows];
  const widths = head.map((_, i) => Math.max(...table.map((row) => row[i]!.length)));
  return table
    .map((row) =>
      row
        .map((cell, i) => cell.padEnd(widths[i]!))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
