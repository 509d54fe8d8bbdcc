import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { textFinder } from './text-search.ts';

describe('textFinder', () => {
  it('finds what indexOf finds', async () => {
    const run = fc.constantFrom('a', 'b', 'aaaaaaaa', 'abababab', 'é', '😀');
    const text = (maxLength: number) => fc.array(run, { maxLength }).map((runs) => runs.join(''));
    await fc.assert(
      fc.property(
        fc.tuple(text(8), text(12), text(12), fc.boolean(), fc.nat(40)),
        ([needle, left, right, isIn, from]) => {
          const whole = left + (isIn ? needle : needle.slice(0, -1)) + right;
          expect(textFinder(needle)(whole, from)).toBe(whole.indexOf(needle, from));
        },
      ),
      { seed: 1, numRuns: 5000 },
    );
  });

  it('reads each character of a repetitive text once', () => {
    const whole = 'a'.repeat(1_000_000);
    let reads = 0;
    const counted = {
      length: whole.length,
      charCodeAt: (at: number) => (reads++, whole.charCodeAt(at)),
      indexOf(part: string, from: number) {
        expect(part.length).toBeLessThanOrEqual(16);
        return whole.indexOf(part, from);
      },
    };
    const half = 'a'.repeat(10_000);
    expect(textFinder(`${half}b${half}`)(counted as unknown as string)).toBe(-1);
    expect(reads).toBeLessThanOrEqual(whole.length);
  });
});
