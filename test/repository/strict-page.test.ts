import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  allStrictPoints,
  STRICT_NAMES_FILE,
  STRICT_PAGE_FILE,
  strictNames,
  strictPage,
} from '../../scripts/strict-page.ts';
import { SETTINGS } from '../../src/app/settings.ts';

it('lists the points of strict mode as they are (`npm run generate -- settings`)', async () => {
  expect(readFileSync(STRICT_PAGE_FILE, 'utf8')).toBe(await strictPage());
  expect(readFileSync(STRICT_NAMES_FILE, 'utf8')).toBe(await strictNames());
});

it('gives each point its own name', async () => {
  const names = (await allStrictPoints()).map(({ name }) => name);
  expect(names).toEqual([...new Set(names)]);
});

it('gives a setting another default only for points that strict mode enforces', async () => {
  const enforced = (await allStrictPoints()).filter(({ isWarning }) => !isWarning).map(({ name }) => name);
  expect(enforced).toEqual(expect.arrayContaining(SETTINGS.flatMap(({ strictPoints }) => strictPoints)));
});
