import { formatRatio, markdownTable, type Results, type Row } from './report.ts';

/** Whole runs agree if, for every ratio, their confidence intervals have a value in common. */
export function agreement(runs: readonly Results[]): { text: string; agrees: boolean } {
  const keyOf = ({ id, measure, against }: Row): string => JSON.stringify([id, measure, against]);
  const compared = runs.flatMap(({ table }) => table).filter(({ interval }) => interval !== undefined);
  if (runs.length < 2 || compared.length === 0)
    throw new Error('--agree needs two or more results files with confidence intervals.');
  const lines = [...new Map(compared.map((row) => [keyOf(row), row]))].map(([key, { measure, against }]) => {
    const rows = runs.map(({ table }) => table.find((row) => keyOf(row) === key));
    const low = Math.max(...rows.map((row) => row?.interval?.[0] ?? Number.NaN));
    const high = Math.min(...rows.map((row) => row?.interval?.[1] ?? Number.NaN));
    const ratios = rows.map((row) => (row === undefined ? 'missing' : formatRatio(row)));
    return [measure, against, ...ratios, low <= high ? 'agree' : 'DIFFER'];
  });
  const head = ['measure', 'against', ...runs.map(({ at }) => at.slice(0, 16)), 'verdict'];
  return { text: markdownTable(head, lines), agrees: lines.every((line) => line.at(-1) === 'agree') };
}
