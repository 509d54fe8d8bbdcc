import type { StepBudget } from './step-budget.ts';

const ANY_RUN = -1;
const ANY_ONE = -2;
const LINE_FEED = 10;
const CODE_UNIT_MAX = 0xffff;

/** The points in which implementations of SQL's `LIKE` differ. */
export interface LikeDialect {
  /** A character is a code point, and not a UTF-16 code unit. */
  readonly usesCodePoints: boolean;
  readonly wildcardsMatchLineFeed: boolean;
  /** An escape character at the end stands for itself, and is not ignored. */
  readonly keepsTrailingEscape: boolean;
}

export interface LikePattern {
  /** Characters and wildcards. */
  readonly units: readonly number[];
  readonly dialect: LikeDialect;
}

export function parseLike(pattern: string, escape: string | undefined, dialect: LikeDialect): LikePattern {
  const characters = dialect.usesCodePoints ? Array.from(pattern) : pattern;
  const units: number[] = [];
  for (let at = 0; at < characters.length; at++) {
    const character = characters[at] as string;
    if (character === escape) {
      const escaped = characters[++at] ?? (dialect.keepsTrailingEscape ? character : undefined);
      if (escaped !== undefined) units.push(escaped.codePointAt(0) as number);
    } else if (character === '%') units.push(ANY_RUN);
    else units.push(character === '_' ? ANY_ONE : (character.codePointAt(0) as number));
  }
  return { units, dialect };
}

/** After a mismatch only the last `%` takes one more character, so the work is at most the product of the two lengths. Throws `StepLimitError`. */
export function isLike(text: string, { units, dialect }: LikePattern, budget: StepBudget): boolean {
  const barrier = dialect.wildcardsMatchLineFeed ? undefined : LINE_FEED;
  let at = 0;
  let unit = 0;
  let runUnit = -1;
  let runEnd = 0;
  while (at < text.length) {
    budget.spend(1);
    const wanted = units[unit];
    const found = dialect.usesCodePoints ? (text.codePointAt(at) as number) : text.charCodeAt(at);
    if (wanted === ANY_RUN) {
      runUnit = ++unit;
      runEnd = at;
      if (unit === units.length && barrier === undefined) return true;
    } else if (wanted === found || (wanted === ANY_ONE && found !== barrier)) {
      at += found > CODE_UNIT_MAX ? 2 : 1;
      unit++;
    } else if (runUnit >= 0 && text.charCodeAt(runEnd) !== barrier) {
      at = ++runEnd;
      unit = runUnit;
    } else return false;
  }
  while (units[unit] === ANY_RUN) unit++;
  return unit === units.length;
}
