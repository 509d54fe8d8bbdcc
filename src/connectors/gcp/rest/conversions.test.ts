import { expect, it, vi } from 'vitest';
import { Slice, type Steps } from '../../../base/slices.ts';
import { Conversions } from './conversions.ts';

it('runs one large conversion at a time, also after a failure, and lets a small one pass', async () => {
  vi.spyOn(Slice.prototype, 'isSpent').mockReturnValue(true);
  const conversions = new Conversions();
  const order: string[] = [];
  function* convert(name: string): Steps {
    order.push(`begin ${name}`);
    yield;
    order.push(`end ${name}`);
    if (name === 'a') throw new Error('invalid');
  }
  const large = ['a', 'b'].map(async (name) => conversions.run(new Slice(), 1 << 20, convert(name)));
  const small = conversions.run(new Slice(), 100, convert('small'));
  expect(order).toEqual(['begin small']);
  await Promise.allSettled([...large, small]);
  expect(order.filter((step) => !step.endsWith('small'))).toEqual(['begin a', 'end a', 'begin b', 'end b']);
});
