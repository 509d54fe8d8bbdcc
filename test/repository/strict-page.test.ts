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

it("enforces only the points of 0.4.0 in plain strict mode, so a new point needs `level: 'optional'`", async () => {
  const released = readFileSync(new URL('released-strict-points.txt', import.meta.url), 'utf8')
    .trim()
    .split(/\s+/);
  const points = await allStrictPoints();
  const plain = points.filter(({ level }) => level === undefined).map(({ name }) => name);
  const warnings = points.filter(({ level }) => level === 'warning').map(({ name }) => name);
  expect(new Set(plain)).toEqual(new Set(released.filter((name) => !warnings.includes(name))));
  expect(plain).toEqual(expect.arrayContaining(SETTINGS.flatMap(({ strictPoints }) => strictPoints)));
});
