/* How the listed differences recognize their cases. */
import type { Outcome, View } from '../suite.ts';
import type { Step } from './steps.ts';

type ScriptOutcome = Outcome<Step>;

/** Gives the reference Polymq's line wherever `matches` accepts the pair. */
export function adopting(matches: (kafka: string, polymq: string, step: Step) => boolean) {
  return ({ steps, reference, polymq }: ScriptOutcome): View =>
    Object.fromEntries(
      Object.entries(reference).map(([observer, lines]) => [
        observer,
        lines.map((line, i) => {
          const own = polymq[observer]?.[i] ?? '';
          return matches(line, own, steps.at(-1)!) ? own : line;
        }),
      ]),
    );
}

/** Whether the first lines that differ for some observer match these patterns. */
export function partsAt({ reference, polymq }: ScriptOutcome, kafka: RegExp, own: RegExp): boolean {
  return Object.entries(reference).some(([observer, lines]) => {
    const at = lines.findIndex((line, i) => line !== polymq[observer]?.[i]);
    return kafka.test(lines[at] ?? '') && own.test(polymq[observer]?.[at] ?? '');
  });
}
