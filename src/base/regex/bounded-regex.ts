import { StepBudget, StepLimitError } from '../step-budget.ts';
import { matches } from './matcher.ts';
import { parse, type Parsed } from './parse.ts';
import { parsePcre } from './parse-pcre.ts';
import { isValid, POSIX_CLASSES, UnsupportedSyntaxError } from './pcre-escapes.ts';
import { compile, sizeOf, type Program } from './program.ts';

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

interface Expression {
  /** Undefined: its groups are nested too deeply. */
  readonly parsed: Parsed | undefined;
  readonly flags: string;
  readonly length: number;
  /** The PCRE syntax that is not supported, and was therefore read as JavaScript. */
  readonly unsupported?: UnsupportedSyntaxError;
}

/** JavaScript's syntax, with POSIX classes and a leading `(?i)`. */
function readJavaScript(source: string, givenFlags: string): Expression {
  const ignoreCase = source.startsWith('(?i)');
  const flags = ignoreCase && !givenFlags.includes('i') ? `${givenFlags}i` : givenFlags;
  const given = ignoreCase ? source.slice('(?i)'.length) : source;
  const rewritten = withoutPosixClasses(given);
  // An expression that is valid only without the rewriting keeps its JavaScript meaning.
  const text = rewritten === given || isValid(rewritten, flags) ? rewritten : given;
  new RegExp(text, flags);
  return { parsed: parse(text, flags, REGEX_LIMITS.depthMax), flags, length: text.length };
}

/** Stores may hold patterns that are valid only in JavaScript, such as `[^]`. These keep their JavaScript meaning. */
function readPcre(source: string, flags: string): Expression {
  try {
    return { parsed: parsePcre(source, flags, REGEX_LIMITS.depthMax), flags: 'u', length: source.length };
  } catch (caught) {
    if (!isValid(source, flags)) throw caught;
    return {
      ...readJavaScript(source, flags),
      ...(caught instanceof UnsupportedSyntaxError && { unsupported: caught }),
    };
  }
}

/** A regular expression whose matching is bounded by a step budget, for patterns or texts that clients choose. */
export class BoundedRegex {
  /** Why the expression is too complex to run, if it is. Matching it then exceeds every budget. */
  readonly problem: string | undefined;
  readonly unsupported: Expression['unsupported'];
  readonly #flags: string;
  readonly #parsed: Parsed | undefined;
  #program: Program | undefined;

  /** `flags` may contain `i`, `s` and `u`. Throws SyntaxError only if the source is not a regular expression. */
  constructor(source: string, flags = '', syntax: 'javascript' | 'pcre' = 'javascript') {
    const expression = syntax === 'pcre' ? readPcre(source, flags) : readJavaScript(source, flags);
    this.#flags = expression.flags;
    this.#parsed = expression.parsed;
    this.unsupported = expression.unsupported;
    this.problem = problemOf(expression);
  }

  /** Throws `StepLimitError` when the budget is used up. */
  testWithin(text: string, budget: StepBudget): boolean {
    if (this.#parsed === undefined || this.problem !== undefined) throw new StepLimitError(budget.limit);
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

/** Checks a PCRE pattern that is about to be stored. Throws SyntaxError if it is invalid, unsupported or exceeds a limit. */
export function requireRegex(source: string): void {
  const { problem, unsupported } =
    source.length > REGEX_LIMITS.charsMax
      ? { problem: `it has more than ${REGEX_LIMITS.charsMax} characters`, unsupported: undefined }
      : new BoundedRegex(source, '', 'pcre');
  if (unsupported !== undefined) throw unsupported;
  if (problem !== undefined) throw new SyntaxError(`Regular expression is too complex: ${problem}`);
}

/** The budget for matching one expression against this many names. */
export function listBudget(names: number): StepBudget {
  return new StepBudget(REGEX_LIMITS.listSteps + names * REGEX_LIMITS.listStepsPerName);
}

function problemOf({ parsed, length }: Expression): string | undefined {
  const { depthMax, setsMax, expansionMax } = REGEX_LIMITS;
  if (parsed === undefined) return `its groups are nested deeper than ${depthMax} levels`;
  if (parsed.setCount > setsMax) return `it has more than ${setsMax} different character classes and escapes`;
  if (sizeOf(parsed.root) > expansionMax + length * INSTRUCTIONS_PER_CHAR) {
    return `its counted repetitions expand to more than ${expansionMax} instructions`;
  }
  return undefined;
}
