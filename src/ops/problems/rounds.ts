import type { Finding, Findings } from './findings.ts';

/** Most findings with one code about one resource. */
const FINDINGS_PER_CODE_MAX = 5;

/** Samples one sort of resources, and remembers what judging them needs. */
export interface Rounds {
  /** Calls do not overlap. `now` is message time. */
  run(now: number): Promise<Findings>;
}

/** Of one resource's findings, those of each code that hold up the most messages. */
export function worstOf(findings: readonly Finding[]): readonly Finding[] {
  if (findings.length <= FINDINGS_PER_CODE_MAX) return findings;
  const counts = new Map<string, number>();
  return findings
    .toSorted((a, b) => (b.facts.waiting ?? 0) - (a.facts.waiting ?? 0))
    .filter(({ code }) => {
      const count = (counts.get(code) ?? 0) + 1;
      counts.set(code, count);
      return count <= FINDINGS_PER_CODE_MAX;
    });
}
