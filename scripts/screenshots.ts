/**
 * `npm run generate -- screenshots`: runs a shop on a dev broker, and saves every page of the console in .cache/screenshots, at desktop
 * width in both themes and at phone width. With `--watch` the broker keeps running, and Enter takes them again. `--view NAME`
 * chooses pages.
 */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { chromium } from 'playwright-core';
import { startPolymq } from '../src/app/start.ts';
import { consoleViews, DESKTOP, PHONE, showView } from '../test/support/console/console-pages.ts';
import { AdminApi } from '../test/support/protocol-helpers/admin-api.ts';
import { program } from '../test/support/harness/foreign.ts';
import { urlOf } from '../test/support/broker/server.ts';
import { Shop, SHOP_CONFIG } from '../test/support/console/shop.ts';

const FOLDER = join(import.meta.dirname, '../.cache/screenshots');
/** Traffic before the first screenshot, so that the charts have something to show. */
const WARM_UP_MS = 60_000;
const TICK_MS = 1_000;
/** Time for a page's remaining requests and its charts. */
const SETTLE_MS = 400;
/** Joins the shop's protocols, and adds those that the console's tests do not need. */
const ROUTED: readonly (readonly [kind: string, definition: object])[] = [
  ['kafka-topic', { name: 'order-history', partitions: 3 }],
  ['kafka-topic', { name: 'temperatures' }],
  ['route', { name: 'temperatures', from: 'mqtt.fridges/+/temperature', to: 'kafka.temperatures' }],
  ['servicebus-queue', { name: 'invoices' }],
  ['route', { name: 'order-history', from: 'sns.orders', to: 'kafka.order-history' }],
  [
    'route',
    {
      name: 'invoices',
      from: 'kafka.order-history',
      to: 'servicebus.invoices',
      filter: { attributes: { risk: 'low' } },
    },
  ],
];
const LOOKS = [
  { name: 'desktop', viewport: DESKTOP, colorScheme: 'light', deviceScaleFactor: 1.5 },
  { name: 'dark', viewport: DESKTOP, colorScheme: 'dark' },
  { name: 'phone', viewport: PHONE, colorScheme: 'light' },
] as const;

const { values: options } = parseArgs({
  options: { watch: { type: 'boolean', default: false }, view: { type: 'string', multiple: true } },
});
const executablePath = program('chromium');
if (executablePath === undefined) throw new Error('Screenshots need `chromium` on the PATH.');

const running = await startPolymq({ config: SHOP_CONFIG });
const shop = new Shop(running);
const route = { name: 'route', hash: '#/route/order-history', ready: '.linked' };
const newRoute = {
  name: 'new-route',
  hash: '#/routing?kind=route',
  click: 'button.primary',
  ready: 'dialog input',
};
const views = [...consoleViews(await shop.open()), route, newRoute].filter(
  ({ name }) => options.view?.includes(name) ?? true,
);
for (const [kind, definition] of ROUTED) await shop.admin(`resources/${kind}`, definition);
await shop.consumeAmqp('label-printer', 'shipping-labels');
await shop.consumeAmqp('stock-service', 'stock-updates');
const stop = new AbortController();

async function trade(): Promise<void> {
  for (let tick = 1; !stop.signal.aborted; tick++) {
    const load = Math.round(7 + 2 * Math.sin(tick / 9) + Math.sin(tick / 4));
    const visit = (): Promise<unknown> =>
      Promise.all([shop.order(), shop.pageView(), shop.pageView(), shop.warehouseEvent()]);
    await Promise.all(Array.from({ length: load }, visit));
    await shop.consumeSqs('payments', 10);
    if (tick % 40 === 0) await shop.failPayments(1);
    await shop.consumeSqs('fulfilment', 6);
    await shop.consumePubSub('analytics', 12);
    await shop.consumePubSub('recommendations', 20);
    await new AdminApi(running).consume('servicebus.invoices', 10);
    await shop.admin(
      `resources/mqtt-topic/${encodeURIComponent(`fridges/${tick % 4}/temperature`)}/publish`,
      {
        body: '4.5',
      },
    );
    await sleep(TICK_MS);
  }
}

async function takeScreenshots(path: string): Promise<void> {
  const browser = await chromium.launch({ executablePath: path, args: ['--no-sandbox'] });
  try {
    for (const { name, ...look } of LOOKS) {
      const page = await browser.newPage(look);
      await page.goto(urlOf(running, 'api'));
      for (const view of views) {
        await showView(page, view);
        await sleep(SETTLE_MS);
        const fullPage = (await page.locator('dialog').count()) === 0;
        await page.screenshot({ path: join(FOLDER, `${name}-${view.name}.png`), fullPage });
      }
      await page.close();
    }
  } finally {
    await browser.close();
  }
  console.log(`Saved the screenshots in ${FOLDER}.`);
}

const traffic = trade();
console.log(`The console is at ${urlOf(running, 'api')}. Screenshots start in ${WARM_UP_MS / 1000} s.`);
await sleep(WARM_UP_MS);
await takeScreenshots(executablePath);
if (options.watch)
  for await (const _line of createInterface(process.stdin)) await takeScreenshots(executablePath);
stop.abort();
await traffic;
await running.stop();
