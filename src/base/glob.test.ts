import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { globMatcher } from './glob.ts';

it('matches as the equivalent regular expression does', async () => {
  const text = (letters: string[]) => fc.string({ unit: fc.constantFrom(...letters), maxLength: 6 });
  await fc.assert(
    fc.property(text(['a', '.', '*']), text(['a', 'b', '.']), (pattern, name) => {
      const expression = new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.*')}$`);
      expect(globMatcher(pattern)(name)).toBe(expression.test(name));
    }),
    { seed: 1, numRuns: 3000 },
  );
});
