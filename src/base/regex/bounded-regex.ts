import { StepBudget, StepLimitError } from '../step-budget.js';
import { matches } from './matcher.js';
import { parse, type Parsed } from './parse.js';
import { compile, sizeOf, type Program } from './program.js';

export const REGEX_LIMITS = {
  /** Length of a new expression. */
  charsMax: 65_536,
  depthMax: 250,
  /** Instructions that counted repetitions such as `a{500}` may add to the size that follows from the length. */
  expansionMax: 10_000,
  /** Distinct character classes and escapes. */
  setsMax: 256,
  /** Steps to match one name. */
  matchSteps: 1_000_000,
  /** Steps to match a list of names: a base, and an allowance for each name. */
  listSteps: 1_500_000,
  listStepsPerName: 200,
} as const;

const INSTRUCTIONS_PER_CHAR = 4;

const POSIX_CLASSES: ReadonlyMap<string, string> = new Map([
  ['alnum', '0-9A-Za-z'],
  ['alpha', 'A-Za-z'],
  ['ascii', String.raw`\x00-\x7f`],
  ['blank', String.raw`\t-\t -\x20`],
  ['cntrl', String.raw`\x00-\x1f\x7f-\x7f`],
  ['digit', '0-9'],
  ['graph', '!-~'],
  ['lower', 'a-z'],
  ['print', ' -~'],
  ['punct', String.raw`!-/:-@\[-\x60{-~`],
  ['space', String.raw`\t-\r -\x20`],
  ['upper', 'A-Z'],
  ['word', '0-9A-Z_-_a-z'],
  ['xdigit', '0-9A-Fa-f'],
]);

/** Rewrites POSIX classes such as `[[:digit:]]`, which PCRE and RE2 have and JavaScript lacks. */
function withoutPosixClasses(source: string): string {
  let inClass = false;
  return source.replace(/\\[^]|\[:([a-z]{4,6}):\]|[[\]]/g, (token, name: string | undefined) => {
    const range = inClass && name !== undefined ? POSIX_CLASSES.get(name) : undefined;
    if (range !== undefined) return range;
    if (!token.startsWith('\\')) inClass = token === '[';
    return token;
  });
}

/**
 * A JavaScript regular expression whose matching is bounded by a step budget, for patterns or texts that clients choose.
 * It also understands POSIX classes and a leading `(?i)`.
 */
export class BoundedRegex {
  /** Why the expression is too complex to run, if it is. Matching it then exceeds every budget. */
  readonly fault: string | undefined;
  readonly #flags: string;
  readonly #parsed: Parsed | undefined;
  #program: Program | undefined;

  /** `flags` may contain `i`, `s` and `u`. Throws SyntaxError only if the source is not a regular expression. */
  constructor(source: string, flags = '') {
    const ignoreCase = source.startsWith('(?i)');
    this.#flags = ignoreCase && !flags.includes('i') ? `${flags}i` : flags;
    const given = ignoreCase ? source.slice('(?i)'.length) : source;
    const rewritten = withoutPosixClasses(given);
    // An expression that is valid only without the rewriting keeps its JavaScript meaning.
    const text = rewritten === given || isValid(rewritten, this.#flags) ? rewritten : given;
    new RegExp(text, this.#flags);
    this.#parsed = parse(text, this.#flags, REGEX_LIMITS.depthMax);
    this.fault = faultOf(this.#parsed, text.length);
  }

  /** Throws `StepLimitError` when the budget is used up. */
  testWithin(text: string, budget: StepBudget): boolean {
    if (this.#parsed === undefined || this.fault !== undefined) throw new StepLimitError(budget.limit);
    return matches((this.#program ??= compile(this.#parsed, this.#flags)), text, budget);
  }

  /** False if the text does not match, or if deciding exceeds the budget. */
  test(text: string, budget = new StepBudget(REGEX_LIMITS.matchSteps)): boolean {
    try {
      return this.testWithin(text, budget);
    } catch (caught) {
      if (caught instanceof StepLimitError) return false;
      throw caught;
    }
  }
}

/** Checks an expression that is about to be stored. Throws SyntaxError if it is invalid or exceeds a limit. */
export function requireRegex(source: string): void {
  const fault =
    source.length > REGEX_LIMITS.charsMax
      ? `it has more than ${REGEX_LIMITS.charsMax} characters`
      : new BoundedRegex(source).fault;
  if (fault !== undefined) throw new SyntaxError(`Regular expression is too complex: ${fault}`);
}

/** The budget for matching one expression against this many names. */
export function listBudget(names: number): StepBudget {
  return new StepBudget(REGEX_LIMITS.listSteps + names * REGEX_LIMITS.listStepsPerName);
}

function isValid(source: string, flags: string): boolean {
  try {
    new RegExp(source, flags);
    return true;
  } catch {
    return false;
  }
}

function faultOf(parsed: Parsed | undefined, length: number): string | undefined {
  const { depthMax, setsMax, expansionMax } = REGEX_LIMITS;
  if (parsed === undefined) return `its groups are nested deeper than ${depthMax} levels`;
  if (parsed.setCount > setsMax) return `it has more than ${setsMax} different character classes and escapes`;
  if (sizeOf(parsed.root) > expansionMax + length * INSTRUCTIONS_PER_CHAR) {
    return `its counted repetitions expand to more than ${expansionMax} instructions`;
  }
  return undefined;
}
