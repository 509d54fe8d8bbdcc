import type { StepBudget } from '../../../../base/step-budget.ts';
import { SchemaError } from '../../../kit/schemas/schema-error.ts';

/** The problems that are reported for one pair of schemas. */
export const PROBLEMS_MAX = 20;
/** Levels of a comparison. Recursive schemas can take it deeper than either of them is nested. */
const DEPTH_MAX = 400;

export interface Problem {
  /** The field or type that breaks the rule. */
  readonly path: string;
  readonly rule: string;
  readonly text: string;
}

export interface Comparison {
  /** What messages call the two schemas, such as `version 2`. */
  readonly reader: string;
  readonly writer: string;
  readonly budget: StepBudget;
}

/** The outcomes for pairs of types in two schemas that may be recursive. A pair that is still being compared counts as compatible. */
export class PairOutcomes<T> {
  readonly #outcomes = new Map<T, Map<T, readonly Problem[]>>();
  /** The pairs that count as compatible, in the order in which their comparisons began. */
  readonly #compatible: (readonly [T, T])[] = [];
  #depth = 0;

  of(reader: T, writer: T, compare: () => readonly Problem[]): readonly Problem[] {
    const ofReader = this.#outcomes.get(reader) ?? new Map<T, readonly Problem[]>();
    const known = ofReader.get(writer);
    if (known !== undefined) return known;
    this.#outcomes.set(reader, ofReader.set(writer, []));
    const start = this.#compatible.push([reader, writer]) - 1;
    const problems = this.nested(compare).slice(0, PROBLEMS_MAX);
    if (problems.length === 0) return problems;
    // The pairs within this one may have relied on it.
    for (const [inner, other] of this.#compatible.splice(start)) this.#outcomes.get(inner)?.delete(other);
    ofReader.set(writer, problems);
    return problems;
  }

  /** Runs a part of the comparison one level deeper. Throws `SchemaError` if that is too deep. */
  nested<Result>(compare: () => Result): Result {
    if (++this.#depth > DEPTH_MAX)
      throw new SchemaError(`the comparison is nested deeper than ${DEPTH_MAX} levels`);
    const result = compare();
    this.#depth--;
    return result;
  }
}
