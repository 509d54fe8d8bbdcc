import { isDeepStrictEqual } from 'node:util';
import type { Outcome, View } from './suite.js';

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

/** Both servers' lines for each observer that differs. */
export function formatViews(outcome: Omit<Outcome, 'steps'>, names: readonly [string, string]): string {
  const list = (name: string, lines: readonly string[] = []): string[] => [
    `  ${name}:`,
    ...(lines.length > 0 ? lines : ['(nothing)']).map((line) => `    ${line}`),
  ];
  return differingObservers(outcome)
    .flatMap((observer) => [
      observer,
      ...list(names[0], outcome.reference[observer]),
      ...list(names[1], outcome.polymq[observer]),
    ])
    .join('\n');
}
