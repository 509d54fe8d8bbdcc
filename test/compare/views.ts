import { isDeepStrictEqual } from 'node:util';
import type { Outcome, View } from './suite.ts';

const SHOWN_LINES_MAX = 12;

/** The observers that saw something else on the two servers. */
export function differingObservers({ reference, polymq }: Omit<Outcome, 'steps'>): string[] {
  return Object.keys({ ...reference, ...polymq })
    .filter((name) => !isDeepStrictEqual(reference[name] ?? [], polymq[name] ?? []))
    .sort();
}

export function mapLines(view: View, change: (line: string, observer: string) => string): View {
  return Object.fromEntries(
    Object.entries(view).map(([name, lines]) => [name, lines.map((line) => change(line, name))]),
  );
}

/** Of a long list, it shows the lines around the first that differs from the other server's. */
function listLines(name: string, lines: readonly string[], others: readonly string[]): string[] {
  const first = [...lines, undefined].findIndex((line, i) => line !== others[i]);
  const from = Math.max(0, Math.min(first - 1, lines.length - SHOWN_LINES_MAX));
  const shown = lines.slice(from, from + SHOWN_LINES_MAX);
  const range =
    shown.length < lines.length ? ` (lines ${from + 1} to ${from + shown.length} of ${lines.length})` : '';
  return [`  ${name}${range}:`, ...(shown.length > 0 ? shown : ['(nothing)']).map((line) => `    ${line}`)];
}

/** Both servers' lines for each observer that differs. */
export function formatViews(outcome: Omit<Outcome, 'steps'>, names: readonly [string, string]): string {
  return differingObservers(outcome)
    .flatMap((observer) => {
      const [reference = [], polymq = []] = [outcome.reference[observer], outcome.polymq[observer]];
      return [observer, ...listLines(names[0], reference, polymq), ...listLines(names[1], polymq, reference)];
    })
    .join('\n');
}
