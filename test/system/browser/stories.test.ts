import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { STORIES, useStories } from '../../support/protocol-helpers/stories.ts';
import { DESKTOP } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };

describe.skipIf(found === undefined)("the console's search says why a message did not arrive", () => {
  const server = useStories();
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(`${urlOf(server(), 'api')}/#/trace`);
  });
  afterAll(() => browser.close());

  it.each(STORIES)('$name', async ({ word, step, says }) => {
    await page.getByLabel('Search for').fill(word);
    await page.keyboard.press('Enter');
    await expect
      .poll(() => page.locator('.found-preview').allInnerTexts(), PATIENCE)
      .toEqual([expect.stringContaining(word)]);
    const steps = page.locator('.timeline ol li', { has: page.locator('.badge', { hasText: step }) });
    await expect.poll(() => steps.allTextContents(), PATIENCE).toContainEqual(expect.stringMatching(says));
    expect(await page.getByRole('alert').count()).toBe(0);
  });
});
