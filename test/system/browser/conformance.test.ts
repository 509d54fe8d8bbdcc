import { useBroker } from '../../connector-rules/support/brokers.ts';
import { chromium, type Page } from 'playwright-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { EACH_QUEUE_DRIVER, openQueue } from '../../connector-rules/support/clients.ts';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');

describe.skipIf(found === undefined)('Visible: the console', () => {
  const broker = useBroker();
  let page: Page;

  beforeAll(async () => {
    const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(60_000);
    await page.goto(urlOf(broker(), 'api'));
    return () => browser.close();
  });

  const show = (hash: string, ready: string): Promise<void> => showView(page, { name: '', hash, ready });

  it.each(EACH_QUEUE_DRIVER)('shows a queue, a message and a connection of %s', async (_, driver) => {
    const { client, name: created } = await openQueue(driver, broker());
    const name = driver.nameOf?.(created) ?? created;
    await client.send(created, 'hello', 'crimson');

    const { connections } = await new AdminApi(broker()).call<{ connections: { peer: string }[] }>(
      'GET',
      `connections?protocol=${driver.listener}`,
    );
    await show('#/connections', `td:has-text("${connections.at(-1)?.peer}")`);

    await show('#/topology?view=list', `td:has-text("${name}")`);
    await show('#/queues', 'td');
    await page.getByRole('main').getByRole('link', { name, exact: true }).click();
    await page.getByRole('heading', { name, exact: true, level: 1 }).waitFor();
    const { hash } = new URL(page.url());
    expect(hash).toContain(`#/${driver.kind}/`);
    await page.getByRole('main').getByText(driver.type).first().waitFor();

    await show(`${hash}?tab=messages`, 'button.preview');
    await page.locator('button.preview').click();
    for (const text of ['hello', 'colour', 'crimson'])
      await page.getByRole('dialog').getByText(text).first().waitFor();
  });
});
