import { expect, it } from 'vitest';
import { PolicySet } from './policy-set.ts';

function policyFor(name: string, patterns: readonly string[]): string | undefined {
  const set = new PolicySet();
  for (const [index, pattern] of patterns.entries()) {
    set.put('user', { name: pattern, pattern, definition: {}, priority: -index, applyTo: 'all' });
  }
  return set.ofExchange(name).user;
}

it('matches look-aheads and POSIX classes in policy patterns', () => {
  const patterns = ['^[[:digit:]]+$', String.raw`^(?!amq\.).*`];
  expect(['42', 'orders', 'amq.topic'].map((name) => policyFor(name, patterns))).toEqual([
    ...patterns,
    undefined,
  ]);
});

it('applies the next policy when a stronger one exceeds the step limit', () => {
  expect(policyFor(`${'a'.repeat(60)}!`, ['^(a+)+$', String.raw`^(a+)+\1$`, '!$'])).toBe('!$');
});
