import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StepBudget, StepLimitError } from '../step-budget.ts';
import { BoundedRegex, requireRegex } from './bounded-regex.ts';

function nativeOf(source: string, flags: string): RegExp | undefined {
  try {
    return new RegExp(source, flags);
  } catch {
    return undefined;
  }
}

describe('BoundedRegex', () => {
  it('agrees with RegExp on generated expressions', async () => {
    const atom = fc.constantFrom(
      ...String.raw`a b B . \. \d \W [ab] [^a] [] [^] [\]a] ^ $ \b \B é 😀 \x61 \u0062 \p{Lu} \141 \c \k { ] \-`.split(
        ' ',
      ),
    );
    const quantifier = fc.constantFrom('', '', '', '*', '+', '?', '*?', '{2}', '{0,2}', '{1,}', '{1,5000}');
    const opening = fc.constantFrom('(', '(?:', '(?=', '(?!', '(?<=', '(?<!');
    const expression = (depth: number): fc.Arbitrary<string> => {
      const term =
        depth === 0
          ? atom
          : fc.oneof(
              atom,
              fc.tuple(opening, expression(depth - 1)).map(([a, b]) => `${a}${b})`),
            );
      const sequence = fc
        .array(fc.tuple(term, quantifier), { maxLength: 3 })
        .map((terms) => terms.flat().join(''));
      return fc.array(sequence, { minLength: 1, maxLength: 2 }).map((parts) => parts.join('|'));
    };
    const text = fc.string({
      unit: fc.constantFrom('a', 'a', 'b', 'B', '.', '1', 'É', '\n', ']'),
      maxLength: 6,
    });
    const texts = fc.array(text, { minLength: 8, maxLength: 8 });
    await fc.assert(
      fc.property(expression(2), fc.constantFrom('', 'i', 'su'), texts, (body, flags, samples) => {
        for (const source of [body, `^(?:${body})$`]) {
          const native = nativeOf(source, flags);
          if (native === undefined) expect(() => new BoundedRegex(source, flags)).toThrow(SyntaxError);
          else {
            const bounded = new BoundedRegex(source, flags);
            expect(samples.map((one) => bounded.test(one))).toEqual(samples.map((one) => native.test(one)));
          }
        }
      }),
      { seed: 22, numRuns: 500 },
    );
  });

  it.each([
    [String.raw`^(?!amq\.).*`, '', 'orders', 'amq.direct'],
    [String.raw`(?<!\.dlq)$`, '', 'orders', 'orders.dlq'],
    [String.raw`^(\w+)\.\1$`, '', 'eu.eu', 'eu.us'],
    [String.raw`^(?=(?<region>\w+))\k<region>-\k<region>$`, 'i', 'eu-EU', 'eu-us'],
    ['^q[[:digit:]]+$', '', 'q42', 'qd]'],
    ['^[^[:space:][:punct:]]+$', 'u', 'ab1', 'a.b'],
    ['^[[:word:]-]+$', '', 'a_b-c', 'a.b'],
    ['(?i)^orders', '', 'ORDERS', 'xorders'],
    ['^.(?<=😀)$', 'u', '😀', '😁'],
  ])('matches /%s/%s against %s but not %s', (source, flags, yes, no) => {
    const regex = new BoundedRegex(source, flags);
    expect([regex.test(yes), regex.test(no)]).toEqual([true, false]);
  });

  it.each(['^(a+)+$', '(a|a)*b', '(a*)*b', '.*.*.*.*.*.*b', '^(?=(a+)+$)'])(
    'decides %s in steps that follow the length of the text',
    (source) => {
      expect(new BoundedRegex(source).testWithin(`${'a'.repeat(1000)}!`, new StepBudget(50_000))).toBe(false);
    },
  );

  it('stops exponential back-references at the budget, and counts that as no match', () => {
    const regex = new BoundedRegex(String.raw`^(a+)+\1$`);
    const text = `${'a'.repeat(60)}!`;
    expect(() => regex.testWithin(text, new StepBudget(1000))).toThrow(StepLimitError);
    expect(regex.test(text)).toBe(false);
  });

  it.each([
    ['counted repetitions', '((a{1000}){1000}){1000}'],
    ['nested deeper than 250', `${'('.repeat(300)}a${')'.repeat(300)}`],
    ['character classes', Array.from({ length: 300 }, (_, i) => `[${i}]`).join('')],
  ])('refuses a new expression for its %s, but loads a stored one', (reason, source) => {
    expect(() => requireRegex(source)).toThrow(reason);
    expect(new BoundedRegex(source).test('b')).toBe(false);
  });
});
