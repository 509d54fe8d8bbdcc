import { chromium } from 'playwright-core';
import { expect, it } from 'vitest';
import { runCli } from '../../support/broker/cli.js';
import { urlOf, useServer } from '../../support/broker/server.js';
import { DESKTOP } from '../../support/console/console-pages.js';
import { program } from '../../support/harness/foreign.js';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };
const server = useServer({ config: { trace: { enable: true, content: true } }, alone: true });

it.skipIf(found === undefined)('finds a message in the console by a word in its body', async () => {
  const post = (path: string, body: string) =>
    fetch(`${urlOf(server(), 'api')}/api/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ messages: [{ body }] }),
    });
  await post('queues/orders/messages', 'order A-101');
  await runCli(server(), ['receive', 'orders']);
  await post('events/unheard', 'order A-102');
  const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
  try {
    const page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(`${urlOf(server(), 'api')}/#/trace`);
    const rows = () => page.locator('.found-preview').allInnerTexts();
    const find = async (text: string): Promise<void> => {
      await page.getByLabel('Search for').fill(text);
      await page.keyboard.press('Enter');
    };
    await find('a-10');
    await expect.poll(async () => (await rows()).sort(), PATIENCE).toEqual(['order A-101', 'order A-102']);
    expect(await page.locator('.timeline').count()).toBe(0);

    await page.getByLabel('Problems only').click();
    await expect.poll(rows, PATIENCE).toEqual(['order A-102']);
    await page.locator('.timeline').getByText('dropped', { exact: true }).waitFor();
    await find('A-101');
    await page.getByText('No message found').waitFor();

    await page.getByLabel('Problems only').click();
    await page.getByRole('link', { name: 'order A-101' }).click();
    await page.getByRole('heading', { name: 'Message trace' }).waitFor();
    await page.locator('.timeline').getByText('acked', { exact: true }).waitFor();
  } finally {
    await browser.close();
  }
});
