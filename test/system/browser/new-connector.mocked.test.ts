import { exec } from 'node:child_process';
import { promisify } from 'node:util';
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { urlOf } from '../../support/broker/server.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';
import { askLines, LinesClient } from '../../support/lines-connector/client.ts';

// The one line that adds the connector to the list.
vi.mock('../../../src/app/connector-list.ts', async (original) => ({
  CONNECTORS: [
    ...(await original<{ CONNECTORS: readonly unknown[] }>()).CONNECTORS,
    (await import('../../support/lines-connector/descriptor.ts')).linesDescriptor,
  ],
}));

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };
/** The colour in the example's descriptor. */
const RED = 'rgb(200, 55, 45)';

describe.skipIf(found === undefined)('the console, with a connector that it was not built with', () => {
  let running: RunningBroker;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    const on = { enable: true, port: 0 };
    const connectors = {
      lines: { ...on, boxes: [{ name: 'inbox' }] },
      amqp: on,
      gcp: { enable: true },
      pubSub: { port: 0 },
    };
    running = await startPolymq({
      config: { host: '127.0.0.1', api: { port: 0 }, store: { engine: 'memory' }, rest: on, connectors },
    });
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(running, 'api'));
  });
  afterAll(async () => {
    await browser.close();
    await running.stop(0);
  });

  const go = (hash: string, ready: string): Promise<void> => showView(page, { name: '', hash, ready });
  const dialog = (): Locator => page.getByRole('dialog');
  const colorOf = (selector: string, property: string, part = ''): Promise<unknown> =>
    page.evaluate(`getComputedStyle(document.querySelector('${selector}'), '${part}').${property}`);
  const examples = async (): Promise<string[]> => {
    await go('#/', '.examples');
    await page.getByText('Send a message from a terminal').click();
    return page.locator('.examples pre').allInnerTexts();
  };

  it('shows its endpoint and its client example', async () => {
    const { port } = running.address('lines');
    expect(await examples()).toContainEqual(expect.stringContaining(`| nc 127.0.0.1 ${port}`));
    expect(await page.locator('.facts > div', { hasText: 'Lines' }).innerText()).toContain(
      `127.0.0.1:${port}`,
    );
  });

  it('lists its resources in their own tab and colour, also on the map', async () => {
    await go('#/queues', 'td');
    await page.getByRole('link', { name: /^Lines/ }).click();
    await page.waitForURL(/kind=lines-box/);
    expect(await page.locator('td.main').innerText()).toContain('inbox');
    expect(await colorOf('td .mark', 'backgroundColor', '::before')).toBe(RED);
    await go('#/topology?view=map&search=inbox', '.node');
    expect(await colorOf('.node .protocol', 'fill')).toBe(RED);
  });

  it('creates one, and sends to it with its own options', async () => {
    await go('#/queues?kind=lines-box', 'td');
    await page.getByRole('button', { name: 'Create' }).click();
    await dialog().getByLabel('name').fill('outbox');
    await dialog().getByRole('button', { name: 'Create' }).click();
    await page.getByRole('link', { name: 'Send a message' }).click();
    expect(await page.locator('.sidebar [aria-current]').innerText()).toContain('Queues');
    await dialog().getByText('Labels').waitFor();
    await dialog().getByLabel('Body').fill('word');
    await dialog().getByLabel('Remark').fill('fragile');
    await dialog().getByLabel('Delay in seconds').fill('600');
    await dialog().getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('Sent 1 message').waitFor();
    expect(running.broker.queueStats(channelName('lines.outbox'))).toMatchObject({ delayed: 1 });
    const { messages } = await running.broker.browse({
      channel: channelName('lines.outbox'),
      select: { state: 'delayed', after: 0 },
      max: 1,
      maxBytes: 1024,
    });
    expect(messages[0]?.message.metadata).toBe('fragile');
  });

  it('names its connections', async () => {
    expect(await askLines(running, 'PUT inbox word')).toMatch(/^OK/);
    const client = new LinesClient(running.address('lines').port);
    onTestFinished(() => client.close());
    await client.ask('LOGIN me');
    await go('#/connections', 'td .mark:text-is("Lines")');
    expect(await colorOf('td .mark', 'backgroundColor', '::before')).toBe(RED);
  });

  it.for([
    ['curl', ':publish', 'gcp.orders'],
    ['curl', '/queue/send', 'orders'],
    ['amqp-publish', 'amqp-publish', 'amqp.default.orders'],
  ] as const)('shows %s commands that work: %s', async ([tool, text, name], { skip }) => {
    if (program(tool, '') === undefined) skip();
    const commands = (await examples()).find((one) => one.includes(text)) ?? 'false';
    const { stdout } = await promisify(exec)(`set -e\n${commands}`, { env: { PATH: process.env['PATH'] } });
    const channel = channelName(name);
    // A topic without subscriptions keeps nothing, so only its answer shows the message.
    if (text === ':publish') expect(stdout).toContain('messageIds');
    else await expect.poll(() => running.broker.queueStats(channel)?.ready, PATIENCE).toBe(1);
  });
});
