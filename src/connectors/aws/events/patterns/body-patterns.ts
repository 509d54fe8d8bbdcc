import { bufferOf } from '../../../../base/bytes.js';
import { readFilteredBody } from '../../../kit/decoding/filtered-body.js';
import { StepLimitError } from '../../../../base/step-budget.js';
import { BrokerError } from '../../../../core/errors.js';
import type { PatternCompiler } from '../../../kit/resources/route-ends.js';
import { filterBudget } from '../../sns/filters/filter-values.js';
import { compilePattern } from './compile-pattern.js';
import { EventFields } from './event-fields.js';
import { checkPattern, explain, matches } from './pattern.js';

/** Event patterns for the body of any message. */
export const compileBodyPattern: PatternCompiler = (text) => {
  try {
    checkPattern(text);
  } catch (cause) {
    throw new BrokerError('invalid-argument', `Invalid filter.body: ${(cause as Error).message}`, { cause });
  }
  const pattern = compilePattern(text);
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
      return read.hasOtherCharset && !isAscii
        ? { cannotTell: 'the body is neither UTF-8 nor UTF-16' }
        : explain(pattern, fields);
    } catch (error) {
      if (!(error instanceof StepLimitError)) throw error;
      return { cannotTell: error.message };
    }
  };
};
