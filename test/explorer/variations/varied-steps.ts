/* The steps that a script takes under its variations. */
import type { Effects } from './effects.ts';
import type { Variation } from './table.ts';

export interface VariedStep<Step> {
  readonly step: Step;
  /** The index of the script's step that it comes from, or that it follows. */
  readonly origin: number;
  /** What taking it adds to the counts of effects. */
  readonly effects?: Readonly<Partial<Record<Variation, number>>> | undefined;
}

export function unvaried<Step>(steps: readonly Step[]): VariedStep<Step>[] {
  return steps.map((step, origin) => ({ step, origin }));
}

export function withEffect<Step>(
  { origin, effects }: VariedStep<Step>,
  step: Step,
  variation: Variation,
  count: number,
): VariedStep<Step> {
  return { step, origin, effects: { ...effects, [variation]: count } };
}

export function countEffects(effects: Effects, taken: readonly VariedStep<unknown>[]): void {
  for (const one of taken)
    for (const [variation, count] of Object.entries(one.effects ?? {}))
      effects.add(variation as Variation, count);
}

/**
 * The beginning of a script that leads to its first `count` varied steps. A variation may look at later steps, and then the whole
 * script is needed.
 */
export function stepsLeadingTo<Step>(
  steps: readonly Step[],
  count: number,
  vary: (steps: readonly Step[]) => readonly VariedStep<unknown>[],
): readonly Step[] {
  const taken = vary(steps).slice(0, count);
  const beginning = steps.slice(0, (taken.at(-1)?.origin ?? -1) + 1);
  return JSON.stringify(vary(beginning).slice(0, count)) === JSON.stringify(taken) ? beginning : steps;
}
