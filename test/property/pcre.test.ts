import { describe, expect, it } from 'vitest';
import { BoundedRegex, requireRegex } from '../../src/base/regex/bounded-regex.ts';
import { StepBudget } from '../../src/base/step-budget.ts';

const { raw } = String;

describe('PCRE patterns', () => {
  it.each([
    [raw`\Aorders\z`, 'orders', 'Aordersz'],
    [raw`^orders\Z`, 'orders\n', 'ordersZ'],
    ['^eu-(?i)orders$', 'eu-ORDERS', 'EU-orders'],
    ['^(?i:eu)-orders$', 'EU-orders', 'eu-ORDERS'],
    ['(?i)^[a-c](?-i)x', 'Bx', 'BX'],
    ['(?x) ^a \\. b  # comment', 'a.b', 'a . b'],
    ['^a(?#comment)+$', 'aa', 'ab'],
    ['(?m)^b$', 'a\nb\nc', 'ab'],
    [raw`^\Qa.b+\E+$`, 'a.b++', 'aXb+'],
    [raw`^a\h\Hb$`, 'a xb', 'ahHb'],
    [raw`^(?P<r>\w+)-(?P=r)$`, 'eu-eu', 'eu-us'],
    [raw`^(?'r'\w)\k{r}\g{-1}\g1$`, 'aaaa', 'aaab'],
    [raw`^\w++\.dlq$`, 'q.dlq', 'q.dl'],
    ['^(?:a++a|b)', 'b', 'aaa'],
    ['^(?>a|ab)c', 'ac', 'abc'],
    [raw`^\p{Lu}\pL\P{L}\p{Greek}$`, 'Éa1α', 'éa1α'],
    [raw`^\x{e9}\x41\101\e$`, 'éAA\x1b', 'x'],
    ['^shard[[:digit:]]+$', 'shard12', 'shardd]'],
    ['^[[:^digit:]]+$', 'ab', 'a1'],
    ['^[]a]+$', ']a', 'b'],
    [raw`^[^\w-.]$`, '/', '-'],
    ['[[:<:]]dlq[[:>:]]', 'a.dlq', 'adlq'],
    [raw`^(?!amq\.).*(?<!\.dlq)$`, 'orders', 'orders.dlq'],
    ['^{a}[^]$', '{a}b', '{a}'],
  ])('%s matches %j but not %j', (source, yes, no) => {
    requireRegex(source);
    const regex = new BoundedRegex(source, '', 'pcre');
    expect([regex.test(yes), regex.test(no)]).toEqual([true, false]);
  });

  it.each([
    ['(a(?1)?b)', 'recursion'],
    [raw`(a)\g<1>`, 'subroutine call'],
    ['(a)?(?(1)b|c)', 'conditional group'],
    ['(?|(a)|(b))', 'branch reset group'],
    ['a(*SKIP)b', 'backtracking verb'],
    [raw`^\X$`, raw`escape (\X)`],
    [raw`\p{Letters}`, 'unknown Unicode property'],
    ['[[:number:]]', 'unknown POSIX class'],
    ['^q[:digit:]+', 'POSIX class outside brackets'],
    ['a{,3}', 'repetition without a minimum'],
    ['(a', "missing ')'"],
    ['[a', "missing ']'"],
    ['*a', 'nothing to repeat'],
  ])('%s is refused as: %s', (source, why) => {
    expect(() => requireRegex(source)).toThrow(why);
  });

  it.each(['^(a+)+$', '^(?i)(a|A)*b', raw`\A(\w*)*\z`])(
    '%s takes steps in proportion to the text',
    (source) => {
      const regex = new BoundedRegex(source, '', 'pcre');
      expect(regex.testWithin(`${'a'.repeat(1000)}!`, new StepBudget(50_000))).toBe(false);
    },
  );
});
