import { JSON_DEPTH_MAX } from '../../base/json-depth.ts';
import { isTable } from '../schemas/read.ts';
import { ContentError } from './problem.ts';
import { Unquoted } from './scalars.ts';

/** Levels of maps and lists in a file, also after its aliases and variables have been expanded. */
const NESTING_MAX = JSON_DEPTH_MAX;
/** Steps for all references of one file. A step copies one value, or `CHARS_PER_STEP` characters. */
const EXPANSION_STEPS_MAX = 3_000_000;
const CHARS_PER_STEP = 8;
/** The cost of copying a map or a list, apart from its items. */
const CONTAINER_STEPS = 8;

export function nestingError(line?: number): ContentError {
  return new ContentError(
    `values are nested more than ${NESTING_MAX} levels deep. Check for brackets that are not closed and for references in a cycle`,
    line,
  );
}

/** Throws ContentError if `depth` is beyond the limit. */
export function checkNesting(depth: number, line?: () => number | undefined): void {
  if (depth > NESTING_MAX) throw nestingError(line?.());
}

/** Bounds the work on a file's references, which can double its size with every line. Its methods throw ContentError. */
export class ExpansionBudget {
  readonly #references: string;
  #steps = 0;

  /** `references` is what the file's format calls them, such as `variables`. */
  constructor(references: string) {
    this.#references = references;
  }

  spend(steps: number): void {
    this.#steps += steps;
    if (this.#steps <= EXPANSION_STEPS_MAX) return;
    throw new ContentError(
      `expanding the ${this.#references} takes more than ${EXPANSION_STEPS_MAX} steps. Check for ${this.#references} that repeat or refer to each other, or split the file`,
    );
  }

  spendChars(chars: number): void {
    this.spend(Math.ceil(chars / CHARS_PER_STEP));
  }

  /** Spends the steps for a copy of `value`, and checks its nesting. */
  spendOn(value: unknown, depth = 0): void {
    checkNesting(depth);
    this.spend(Array.isArray(value) || isTable(value) ? CONTAINER_STEPS : 1);
    if (typeof value === 'string') this.spendChars(value.length);
    else if (value instanceof Unquoted) this.spendChars(value.text.length);
    else if (Array.isArray(value)) for (const item of value) this.spendOn(item, depth + 1);
    else if (isTable(value)) {
      for (const [key, item] of Object.entries(value)) {
        this.spendChars(key.length);
        this.spendOn(item, depth + 1);
      }
    }
  }
}
