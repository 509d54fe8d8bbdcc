import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../../explorer/mistakes/sets.ts';
import { scaled, scaledTimeout, seedOr } from '../../support/harness/switches.ts';
import { Comparison, type Failure } from '../comparison.ts';
import { search, seededScripts } from '../search.ts';
import { MIGRATION_DIFFERENCES } from './differences.ts';
import { suite } from './suite.ts';

/** At scale 1. */
const ESTATES = 20;
const LANES = 4;

it.skipIf(suite.missing)(
  'finds no difference between a migrated estate and its copy that the plan did not name',
  { timeout: scaledTimeout(900_000) },
  async () => {
    const comparison = new Comparison('migration', suite, false);
    onTestFinished(() => comparison.close());
    await comparison.start();
    const reports: string[] = [];
    const onFailure = (failure: Failure): boolean => reports.push(comparison.format(failure)) === 0;
    const scripts = seededScripts(comparison, seedOr(1), scaled(ESTATES));
    const { passed } = await search(comparison, scripts, { lanes: LANES, onFailure });
    expect(reports.join('\n\n')).toBe('');
    expect(passed).toBe(scaled(ESTATES));
  },
);

it("has each intended difference on the migration's page", () => {
  const read = (page = suite.page) => readFileSync(join(ROOT, page), 'utf8').replaceAll(/\s+/g, ' ');
  expect(MIGRATION_DIFFERENCES.filter(({ documented, page }) => !read(page).includes(documented))).toEqual(
    [],
  );
});
