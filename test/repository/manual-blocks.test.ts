// Every block of the manual is run, or listed with a reason. test/manual/README.md says what a new block needs.
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { manualPages, parseBlocks, readBlocks, ROOT } from '../manual/blocks.ts';
import { planPage, type Recipe } from '../manual/plan.ts';
import { RECIPES } from '../manual/recipes/index.ts';

/** Make a block run instead of raising this. */
const NOT_RUN_MAX = 8;

describe("the manual's blocks", () => {
  const plans = manualPages().map((page) => ({ page, ...planPage(readBlocks(page), RECIPES[page]) }));
  const planned = plans.flatMap((plan) => plan.planned);

  it('are all run or listed in test/manual/recipes', () => {
    expect(plans.flatMap(({ page, problems }) => problems.map((text) => `${page}: ${text}`))).toEqual([]);
    expect(manualPages()).toEqual(expect.arrayContaining(Object.keys(RECIPES)));
  });

  it('are run, with few exceptions', () => {
    expect(planned.filter(({ notRun }) => notRun !== undefined).length).toBeLessThanOrEqual(NOT_RUN_MAX);
  });

  it('are left only to tests that name their page', () => {
    const unnamed = planned.filter(({ block, testedBy }) => {
      if (testedBy === undefined) return false;
      const source = readFileSync(join(ROOT, testedBy), 'utf8');
      return !source.includes(block.page) && !source.includes(`follow('${basename(block.page, '.md')}'`);
    });
    expect(unnamed.map(({ block }) => `${block.page}:${block.line}`)).toEqual([]);
  });
});

describe('the plan of a page', () => {
  const fenced = (language: string, code: string): string => `\`\`\`${language}\n${code}\n\`\`\`\n\n`;
  const plan = (text: string, blocks: Recipe['blocks'] = {}) =>
    planPage(parseBlocks('page.md', `## Steps\n\n${text}`), { blocks });

  it('finds a block in a list, and takes no comment for a heading', () => {
    const text = `1. Run:\n\n   \`\`\`sh\n   ## first\n   \`\`\`\n\n${fenced('sh', 'ls')}`;
    expect(plan(text).planned.map(({ block }) => [block.code, block.headings])).toEqual([
      ['## first\n', ['## Steps']],
      ['ls\n', ['## Steps']],
    ]);
  });

  it.each(['', 'java', 'text', 'conf'])('refuses a block of the language "%s" without a step', (language) => {
    expect(plan(fenced(language, 'a')).problems).toEqual([expect.stringContaining('needs a step')]);
  });

  it('leaves a diagram out, also of the blocks under a heading', () => {
    const text = fenced('mermaid', 'flowchart LR\n  a --> b') + fenced('sh', 'ls');
    const { planned, problems } = plan(text, { '## Steps': { prints: 'a' } });
    expect(planned.map(({ block }) => block.language)).toEqual(['sh']);
    expect(problems).toEqual([]);
  });

  it('runs a named file that no other block uses', () => {
    const file = `Save \`a.mjs\`:\n\n${fenced('js', 'a()')}`;
    expect(plan(file).planned[0]).toMatchObject({ file: 'a.mjs', run: 'node "$FILE"' });
    expect(plan(file + fenced('sh', 'node a.mjs')).planned[0]).not.toHaveProperty('run');
  });

  it("does not extend a section's exception to a new block", () => {
    const { problems } = plan(fenced('sh', 'a') + fenced('sh', 'b'), { '## Steps': { notRun: 'No.' } });
    expect(problems).toEqual(['"## Steps" selects 2 blocks instead of 1']);
  });

  it('refuses a step that no longer fits its block', () => {
    expect(plan(fenced('sh', 'a'), { b: {}, a: { replace: { c: 'd' } } }).problems).toEqual([
      '"b" selects 0 blocks instead of 1',
      '"a" has no "c" to replace',
    ]);
  });
});
