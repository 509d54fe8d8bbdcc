import { chromium, type Browser, type Locator, type Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { consoleViews, DESKTOP, showView, type ConsoleView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { Shop, SHOP_CONFIG } from '../../support/console/shop.ts';

export const found = program('chromium');
export const PATIENCE = { timeout: 60_000 };

/** The console of a broker with the example shop, in a browser that the suite's tests share. */
export function useConsole() {
  const server = useServer({ config: SHOP_CONFIG, alone: true });
  let browser: Browser;
  let page: Page;
  let shop: Shop;
  let views: readonly ConsoleView[];
  /** Uncaught errors and violations of the Content Security Policy. */
  const errors: string[] = [];

  beforeAll(async () => {
    shop = new Shop(server());
    views = consoleViews(await shop.open());
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    page.on('pageerror', (error) => errors.push(String(error)));
    page.on('console', (line) => line.text().includes('Content Security Policy') && errors.push(line.text()));
    await page.goto(urlOf(server(), 'api'));
  });
  afterAll(() => browser.close());
  afterEach(async () => {
    await page.setViewportSize(DESKTOP);
    expect(errors.splice(0)).toEqual([]);
  });

  const go = (hash: string, ready = 'h1'): Promise<void> => showView(page, { name: '', hash, ready });
  const dialog = (): Locator => page.getByRole('dialog');
  const field = (label: string): Locator => dialog().getByLabel(label, { exact: true });
  const press = (name: string, within: Page | Locator = page): Promise<void> =>
    within.getByRole('button', { name, exact: true }).click();
  const follow = (name: string): Promise<void> =>
    page.getByRole('main').getByRole('link', { name, exact: true }).first().click();
  const see = (text: string | RegExp, within: Page | Locator = page): Promise<void> =>
    within.getByText(text).first().waitFor();
  const heading = (name: string): Promise<void> =>
    page.getByRole('heading', { name, exact: true, level: 1 }).waitFor();
  const expectRows = (names: readonly unknown[]): Promise<void> =>
    expect
      .poll(async () => (await page.locator('td.main').allInnerTexts()).map((text) => text.trim()), PATIENCE)
      .toEqual(names);
  const stats = (channel: string) => server().broker.queueStats(channelName(channel));
  const bodies = async (channel: string): Promise<string[]> =>
    (await server().broker.peek(channelName(channel), 100)).map(({ message }) =>
      Buffer.from(message.body).toString(),
    );
  const fill = async (queue: string, texts: readonly string[]): Promise<void> => {
    const channel = channelName(queue);
    await server().broker.send(
      texts.map((text) => ({ channel, body: Buffer.from(text) })),
      { form: 'send', createMissing: true },
    );
  };
  /** Submits the dialog, and waits until it has closed. */
  const confirm = async (button: string): Promise<void> => {
    await press(button, dialog());
    await dialog().waitFor({ state: 'detached' });
  };

  return {
    server,
    go,
    dialog,
    field,
    press,
    follow,
    see,
    heading,
    expectRows,
    stats,
    bodies,
    fill,
    confirm,
    page: () => page,
    shop: () => shop,
    views: () => views,
  };
}
