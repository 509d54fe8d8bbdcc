import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { allStrictPoints, STRICT_PAGE_FILE, strictPage } from '../../scripts/strict-page.js';

it('lists the points of strict mode as they are (`npm run generate -- settings`)', async () => {
  expect(readFileSync(STRICT_PAGE_FILE, 'utf8')).toBe(await strictPage());
});

it('gives each point its own name', async () => {
  const names = (await allStrictPoints()).map(({ name }) => name);
  expect(names).toEqual([...new Set(names)]);
});
