import { chromium } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { INCIDENTS } from '../../cross/problems/incidents/index.js';
import { useScenes } from '../../cross/problems/scene.js';
import { urlOf } from '../../support/broker/server.js';
import { DESKTOP } from '../../support/console/console-pages.js';
import { found, PATIENCE } from './console-fixture.js';

const newScene = useScenes();

it.skipIf(found === undefined)(
  'the front page names three incidents, and links to their remedies',
  async () => {
    const scene = newScene();
    const incidents = [];
    for (const causes of [
      INCIDENTS['group-blocked'].amqp,
      INCIDENTS['partition-blocked'].kafka,
      INCIDENTS['redelivery-loop'].aws,
    ])
      incidents.push(await Object.values(causes).at(-1)(newScene()));
    await scene.steps(4, () => Promise.all(incidents.map((one) => one.meanwhile?.())));

    const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(scene.server, 'api'));
    for (const [sentence, link, target] of [
      [/'ann' has been blocked/, 'Open the connection', /Close/],
      [/'holding-app' .* holds that record/, 'Open its offsets', /Reset offsets/],
      [/keeps coming back/, 'Open its messages', /Move/],
    ] as const) {
      const item = page.locator('.problems li', { hasText: sentence });
      await item.getByRole('link', { name: link }).click();
      await page.getByRole('button', { name: target }).first().waitFor();
      await page.goBack();
    }
    expect(await page.getByText('No problems found').count()).toBe(0);
  },
);
