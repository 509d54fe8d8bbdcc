import { chromium } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };
const server = useServer({ connectors: ['mqtt'], alone: true });

it.skipIf(found === undefined)(
  "the console shows MQTT's topic tree, retained messages and sessions",
  async () => {
    const client = await RawMqtt.open(server().address('mqtt').port, persistent('sensor'));
    await client.publish('home/hall/lamp', 'on', { retain: true });
    await client.publish('home//door', 'open');
    const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(server(), 'api'));
    const go = (hash: string): Promise<void> => showView(page, { name: '', hash, ready: 'td' });
    const texts = (selector: string) => expect.poll(() => page.locator(selector).allTextContents(), PATIENCE);

    await go('#/topics?kind=mqtt-topic');
    await texts('.level').toEqual(['home', '(empty level)', 'door', 'hall', 'lamp']);
    await page.getByLabel('Levels under home/hall').click();
    await texts('.level').toEqual(['home', '(empty level)', 'door', 'hall']);
    await go('#/topics?kind=mqtt-retained');
    await texts('td[data-title="Message"]').toEqual(['', '', 'on']);
    await go('#/queues?kind=mqtt-session');
    await texts('td.main a').toEqual(['sensor']);

    await new AdminApi(server()).create('mqtt-session', {
      name: 'app',
      subscriptions: [{ filter: 'garden/#', qos: 1 }],
    });
    await go('#/topics?kind=mqtt-topic&search=garden');
    await page.getByRole('button', { name: 'Send a message' }).click();
    await page.getByLabel('Topic', { exact: true }).fill('garden/pump');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await texts('.level').toEqual(['garden', '#', 'pump']);
    await texts('td[data-title="Subscriptions"]').toEqual(['', '1', '1']);
    await go('#/');
    await texts('[aria-label="Largest backlogs"] td.main a').toEqual(['app']);
  },
);
