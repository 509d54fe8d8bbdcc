/* Checks values against the shapes of AWS's service models, and words the results as AWS's request framework does. */
import type { ModelShape } from './shape.ts';

/** Characters of a value that an error repeats. */
const SHOWN_CHARS_MAX = 300;

/** The patterns that would take exponential time in JavaScript, each with a linear one that matches the same texts. */
export const LINEAR_PATTERNS: ReadonlyMap<string, string> = new Map([
  [String.raw`^[ \t]*[\x20-\x7E]+([ \t]+[\x20-\x7E]+)*[ \t]*$`, String.raw`\t*[\x20-\x7E][\t\x20-\x7E]*`],
  [
    String.raw`^[ \t]*[^\x00-\x1F:\x7F]+([ \t]+[^\x00-\x1F:\x7F]+)*[ \t]*$`,
    String.raw`\t*[^\x00-\x1F:\x7F][^\x00-\x08\x0A-\x1F:\x7F]*`,
  ],
]);

export type ConstraintKind = 'required' | 'min' | 'max' | 'pattern' | 'oneOf';

export interface BrokenRule {
  readonly kind: ConstraintKind;
  /** Completes "Member must …". */
  readonly rule: string;
}

export const MISSING: BrokenRule = { kind: 'required', rule: 'not be null' };

/** Only the models' and the source's patterns get here, so it stays small. */
const compiled = new Map<string, RegExp>();

function matches(pattern: string, text: string): boolean {
  let expression = compiled.get(pattern);
  if (expression === undefined) {
    // Most patterns have escapes that the Unicode mode forbids.
    const flags = pattern.includes('\\p{') ? 'u' : '';
    expression = new RegExp(`^(?:${LINEAR_PATTERNS.get(pattern) ?? pattern})$`, flags);
    compiled.set(pattern, expression);
  }
  return expression.test(text);
}

export function checkBounds(
  amount: number,
  measure: 'length' | 'value',
  { min = -Infinity, max = Infinity }: Pick<ModelShape, 'min' | 'max'>,
): readonly BrokenRule[] {
  if (amount < min) return [{ kind: 'min', rule: `have ${measure} greater than or equal to ${min}` }];
  return amount > max ? [{ kind: 'max', rule: `have ${measure} less than or equal to ${max}` }] : [];
}

export function checkText(text: string, shape: Omit<ModelShape, 'type'>): readonly BrokenRule[] {
  const { pattern, oneOf, max = Infinity } = shape;
  const broken: BrokenRule[] = [];
  if (pattern !== undefined && !matches(pattern, text.slice(0, max + 1)))
    broken.push({ kind: 'pattern', rule: `satisfy regular expression pattern: ${pattern}` });
  if (oneOf !== undefined && !oneOf.includes(text))
    broken.push({ kind: 'oneOf', rule: `satisfy enum value set: [${oneOf.join(', ')}]` });
  else broken.push(...checkBounds(text.length, 'length', shape));
  return broken;
}

/** A member's name as errors give it. */
export function placeOf(member: string): string {
  return member.charAt(0).toLowerCase() + member.slice(1);
}

/** Stands for a list or a map in an error. */
export function describeSize(size: number): string {
  return size === 0 ? '[]' : `[${size} items]`;
}

export function describeViolation(place: string, value: string | undefined, { rule }: BrokenRule): string {
  const shown = value === undefined ? 'null' : `'${value.slice(0, SHOWN_CHARS_MAX)}'`;
  return `Value ${shown} at '${place}' failed to satisfy constraint: Member must ${rule}`;
}

export function summarizeViolations(violations: readonly string[]): string {
  const count = violations.length;
  return `${count} validation error${count === 1 ? '' : 's'} detected: ${violations.join('; ')}`;
}
