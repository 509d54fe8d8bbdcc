// Runs the manual of the previous release against this build, because a program that follows it must keep working.
// `npm run test:extended -- previous-manual docs/routes.md` runs one page.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { RELEASE } from '../../scripts/build-release.ts';
import { VERSION } from '../../src/app/version.ts';
import * as blocks from './blocks.ts';
import { BREAKS, ENDED_WARNINGS } from './breaks.ts';
import type * as recipes from './recipes/index.ts';
import { describePages } from './runner.ts';

/** The release's pages, with its own recipes and the module through which they read the pages. */
const PATHS = ['package.json', 'README.md', 'deploy/README.md', 'docs', 'test/manual'];

const folder = join(blocks.ROOT, '.cache/previous-manual');
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
execFileSync('git', ['archive', `--output=${join(folder, 'pages.tar')}`, RELEASE, ...PATHS], {
  cwd: blocks.ROOT,
});
execFileSync('tar', ['xf', 'pages.tar'], { cwd: folder });

const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
const released = (await import(join(folder, 'test/manual/blocks.ts'))) as typeof blocks;
const { RECIPES } = (await import(join(folder, 'test/manual/recipes/index.ts'))) as typeof recipes;
for (const step of Object.values(RECIPES).flatMap((recipe) => Object.values(recipe.blocks ?? {})))
  if (ENDED_WARNINGS.some((text) => step.warns?.startsWith(text))) Object.assign(step, { warns: undefined });

/** The blocks of a page after the upgrade steps, with this release's packages in place of the previous ones. */
function upgradedBlocks(page: string): blocks.Block[] {
  const own = BREAKS.filter((one) => one.page === page);
  return released.readBlocks(page).map((block) => {
    const upgraded = own.reduce((code, { from, to }) => code.replace(from, () => to), block.code);
    return { ...block, code: upgraded.replaceAll(version, VERSION) };
  });
}

it.each(BREAKS)('$page: the changelog has the upgrade step for $from', ({ page, from, step }) => {
  expect(released.readBlocks(page).filter(({ code }) => code.includes(from))).toHaveLength(1);
  expect(readFileSync(join(blocks.ROOT, 'CHANGELOG.md'), 'utf8')).toContain(step);
});

/** The pages for contributors change the source, and promise nothing to programs. */
const pages = released.manualPages().filter((page) => !page.startsWith('docs/internals/'));

describePages(process.env['POLYMQ_TEST_PAGES']?.match(/\S+/g) ?? pages, RECIPES, upgradedBlocks);
