import { expect, it } from 'vitest';
import { snsPage } from './paging.ts';

it.each(['', 'a', 'ab'])("gives a token in whole groups of base64, after a key that ends in '%s'", (end) => {
  const keys = Array.from({ length: 101 }, (_, i) => `${100 + i}${end}`);
  const listing = { from: () => keys, keyOf: (key: string) => key };
  const { nextToken } = snsPage(listing, {});
  expect(nextToken).toMatch(/^(\w{4})+$/);
  expect(snsPage(listing, { NextToken: nextToken })).toEqual({ items: [`200${end}`] });
});
