import { chromium } from 'playwright-core';
import { expect, it } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { DESKTOP } from '../../support/console/console-pages.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { program } from '../../support/harness/foreign.ts';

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
  await post('queues/orders/messages', 'order K-101');
  await runCli(server(), ['receive', 'orders']);
  await post('events/unheard', 'order K-102');
  const sdk = new SdkClients(server());
  const url = await sdk.queues.create({ FifoQueue: 'true', ContentBasedDeduplication: 'true' }, 'jobs');
  const { MessageId: blocker = '' } = await sdk.queues.send(url, 'first job', { MessageGroupId: 'g' });
  await sdk.queues.receive(url, { VisibilityTimeout: 3600 });
  await sdk.queues.send(url, 'second job', { MessageGroupId: 'g' });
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
    await find('k-10');
    await expect.poll(async () => (await rows()).sort(), PATIENCE).toEqual(['order K-101', 'order K-102']);
    expect(await page.locator('.timeline').count()).toBe(0);

    await page.getByLabel('Problems only').click();
    await expect.poll(rows, PATIENCE).toEqual(['order K-102']);
    await page.locator('.timeline').getByText('dropped', { exact: true }).waitFor();
    await find('K-101');
    await page.getByText('No message found').waitFor();

    await page.getByLabel('Problems only').click();
    await page.getByRole('link', { name: 'order K-101' }).click();
    await page.getByRole('heading', { name: 'Message trace' }).waitFor();
    await page.locator('.timeline').getByText('acked', { exact: true }).waitFor();

    await page.getByRole('main').getByRole('link', { name: 'Traces' }).click();
    await find('second job');
    await page
      .locator('.wait')
      .getByRole('link', { name: `message ${blocker}` })
      .click();
    await page.locator('.wait').getByText('it is in flight').waitFor();
    await page.locator('.wait').getByRole('link', { name: '127.0.0.1' }).click();
    await page.getByRole('heading', { name: /^Connection /, level: 1 }).waitFor();
  } finally {
    await sdk.close();
    await browser.close();
  }
});
