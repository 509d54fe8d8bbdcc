import { chromium } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { INCIDENTS } from '../../clients/cross-protocol/problems/incidents/index.ts';
import { bodies, useScenes } from '../../clients/cross-protocol/problems/scene.ts';
import { urlOf } from '../../support/broker/server.ts';
import { DESKTOP } from '../../support/console/console-pages.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { found, PATIENCE } from './console-fixture.ts';

const newScene = useScenes();

it.skipIf(found === undefined)(
  'the front page, the lists and the map name incidents, and link to their remedies',
  async () => {
    const scene = newScene();
    const incidents = [];
    for (const causes of [
      INCIDENTS['group-blocked'].amqp,
      INCIDENTS['partition-blocked'].kafka,
      INCIDENTS['redelivery-loop'].aws,
    ])
      incidents.push(await Object.values(causes).at(-1)(newScene()));
    const idle = await scene.connect(sqs);
    for (const name of ['unread-a', 'unread-b', 'unread-c']) {
      await idle.create(name);
      await idle.send(name, bodies(1));
    }
    await scene.steps(4, () => Promise.all(incidents.map((one) => one.meanwhile?.())));

    const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(scene.server, 'api'));
    for (const [sentence, link, target] of [
      [/'ann' has been blocked/, 'Open the connection', /Close connection/],
      [/'holding-app' .* holds that record/, 'Open its connections', /Close holding-app/],
      [/has kept coming back/, 'Open its messages', /Move/],
    ] as const) {
      const item = page.locator('.problems li', { hasText: sentence });
      await item.getByRole('link', { name: link }).click();
      await page.getByRole('button', { name: target }).first().waitFor();
      await page.goBack();
    }
    expect(await page.getByText('No problems found').count()).toBe(0);
    const topOf = async (selector: string) => (await page.locator(selector).first().boundingBox())!.y;
    expect(await topOf('.problems')).toBeLessThan(await topOf('.charts'));

    const unread = page.locator('.problems').getByText('Start its consumers');
    await page.getByRole('button', { name: 'Show 1 more resource' }).click();
    await expect.poll(() => unread.count(), PATIENCE).toBe(3);
    await page.locator('.problems').getByRole('link', { name: 'unread-a' }).click();
    await expect
      .poll(() => page.locator('dl', { hasText: 'Acknowledged' }).first().textContent(), PATIENCE)
      .toMatch(/^Sent1.*Delivered0Acknowledged0Returned0$/);

    await page.getByRole('link', { name: 'Queues', exact: true }).first().click();
    const row = page
      .getByRole('row')
      .filter({ has: page.getByRole('img', { name: /'ann' has been blocked/ }) });
    await row.getByRole('link', { name: '2 blocked' }).click();
    await page.getByRole('row', { name: /^ann 2 2 1 .* a1 / }).waitFor();

    await page.goto(`${urlOf(scene.server, 'api')}/#/topology?view=map`);
    await page.locator('.node', { hasText: '2 blocked' }).click();
    await page.locator('.map-panel').getByRole('link', { name: 'Open the connection' }).click();
    await page.getByRole('button', { name: 'Close connection' }).waitFor();
  },
);
