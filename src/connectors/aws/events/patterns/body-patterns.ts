import { markedNumberOf } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import { bufferOf } from '../../../../base/bytes.ts';
import { readFilteredBody } from '../../../kit/decoding/filtered-body.ts';
import { StepLimitError } from '../../../../base/step-budget.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { PatternCompiler } from '../../../kit/resources/route-endpoints.ts';
import { filterBudget } from '../../sns/filters/filter-values.ts';
import { compilePattern, type EventPattern } from './compile-pattern.ts';
import { EventFields } from './event-fields.ts';
import { checkPattern, explain, matches } from './pattern.ts';

/** Event patterns for the body of any message. */
export const compileBodyPattern: PatternCompiler = (text) => {
  try {
    checkPattern(text);
  } catch (cause) {
    throw new BrokerError('invalid-argument', `Invalid filter.body: ${(cause as Error).message}`, { cause });
  }
  const pattern = compilePattern(text);
  const bounds = numericBounds(pattern);
  const paths = `.${pattern.paths.join('.')}.`;
  const isWanted = (name: string): boolean => paths.includes(`.${name}.`);
  const isAscii = !/[^\s!-~]|\\u/.test(text);
  return function* match(body, isEncoded) {
    const read = yield* readFilteredBody(bufferOf(body), isWanted);
    if (read === undefined)
      return body.length > 0 && isEncoded()
        ? { cannotTell: 'the body has a content encoding or a schema' }
        : 'it is not a JSON object';
    if ('cannotTell' in read) return read;
    try {
      const fields = new EventFields(read.json, read.text, filterBudget(1, body.length));
      if (matches(pattern, fields)) return undefined;
      const rounded = roundLongNumbers(bounds, fields);
      if (rounded === 'at-bound')
        return { cannotTell: 'a number has too many digits to be compared with the bound beside it' };
      if (rounded === 'some' && matches(pattern, fields)) return undefined;
      return read.hasOtherCharset && !isAscii
        ? { cannotTell: 'the body is not UTF-8' }
        : explain(pattern, fields);
    } catch (error) {
      if (!(error instanceof StepLimitError)) throw error;
      return { cannotTell: error.message };
    }
  };
};

/** The bounds of the `numeric` rules, by path. */
function numericBounds({ order, paths }: EventPattern): ReadonlyMap<string, readonly number[]> {
  const bounds = new Map<string, readonly number[]>();
  for (const { path, rules } of order.keys()) {
    const name = paths[path] ?? '';
    const terms = rules.flatMap((rule) => (isObject(rule) ? (rule['numeric'] ?? []) : []));
    const numbers = terms.map((term) => Number(markedNumberOf(term) ?? term));
    if (numbers.length > 0) bounds.set(name, [...(bounds.get(name) ?? []), ...numbers]);
  }
  return bounds;
}

/** On a bus, a number that a float cannot hold is in no range. A route would delete its message, so it compares the nearest float. */
function roundLongNumbers(
  bounds: ReadonlyMap<string, readonly number[]>,
  fields: EventFields,
): 'none' | 'some' | 'at-bound' {
  let hasRounded = false;
  for (const [path, numbers] of bounds) {
    const { values } = fields.at(path);
    for (const [index, value] of values.entries()) {
      const text = markedNumberOf(value);
      if (text === undefined) continue;
      if (numbers.includes(Number(text))) return 'at-bound';
      values[index] = Number(text);
      hasRounded = true;
    }
  }
  return hasRounded ? 'some' : 'none';
}
