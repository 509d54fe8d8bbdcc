import axe from 'axe-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { useSecuredServer } from '../../clients/security/secured-server.ts';
import { PHONE, showView } from '../../support/console/console-pages.ts';
import { urlOf } from '../../support/broker/server.ts';
import { found, useConsole } from './console-fixture.ts';

const LONG_NAME = 'checkout-service-payment-authorization-requests-eu-west-1';

describe.skipIf(found === undefined)('the console in a browser', () => {
  const { page, shop, views, go, dialog, press, see, heading } = useConsole();

  describe('on every page', () => {
    beforeAll(async () => {
      await shop().admin('resources/sqs-queue', { name: LONG_NAME });
      const connection = await shop().consumeAmqp('stock-service', 'stock-updates');
      return () => connection.close();
    });

    it('axe-core finds no serious issue in either theme', async () => {
      await page().evaluate(axe.source);
      const issues: string[] = [];
      for (const view of views()) {
        await showView(page(), view);
        // The themes differ only in their colours.
        for (const [colorScheme, options] of [
          ['light', {}],
          ['dark', { runOnly: ['color-contrast', 'link-in-text-block'] }],
        ] as const) {
          await page().emulateMedia({ colorScheme });
          const run = `axe.run(${JSON.stringify({ ...options, resultTypes: ['violations'], preload: false })}).then((result) => result.violations)`;
          for (const { id, impact, nodes } of await page().evaluate<axe.Result[]>(run))
            if (impact === 'serious' || impact === 'critical')
              issues.push(`${view.name}, ${colorScheme}: ${id} at ${nodes[0]?.html}`);
        }
      }
      await page().emulateMedia({ colorScheme: 'light' });
      expect(issues).toEqual([]);
    }, 300_000);

    it('nothing overflows a phone, and names do not wrap letter by letter', async () => {
      await page().setViewportSize(PHONE);
      const overflowing = `[...document.querySelectorAll('html, .card:not(.chart), .dialog-body')].filter((box) => box.scrollWidth > box.clientWidth).length`;
      for (const view of views()) {
        await showView(page(), view);
        expect([view.name, await page().evaluate(overflowing)]).toEqual([view.name, 0]);
      }
      await go('#/queues', 'td');
      const lines = `[...document.querySelectorAll('td.main a')].map((link) => [link.textContent, link.getClientRects().length])`;
      const wrapped = (await page().evaluate<[string, number][]>(lines)).filter(([, count]) => count > 1);
      expect(wrapped).toEqual([[LONG_NAME, 2]]);
    });
  });

  it('remembers the chosen theme', async () => {
    await press('Switch theme');
    await page().reload();
    await page().locator('html[data-theme=dark] h1').waitFor();
    expect(await page().evaluate('getComputedStyle(document.documentElement).colorScheme')).toBe('dark');
  });

  it('opens and closes a dialog by keyboard, and returns the focus', async () => {
    await go('#/sqs-queue/payments');
    await page().getByRole('button', { name: 'Edit' }).press('Enter');
    await page().locator('dialog input:focus').waitFor();
    await page().keyboard.press('Escape');
    await dialog().waitFor({ state: 'detached' });
    expect(await page().locator(':focus').innerText()).toBe('Edit');
  });

  describe('of a broker that requires a token', () => {
    const secured = useSecuredServer();

    it('rejects an invalid token, and then says how to send a first message', async () => {
      await page().goto(urlOf(secured().running, 'api'));
      await page().getByLabel('Token').fill('nonsense');
      await press('Sign in');
      await see('This token is invalid or has expired.');
      await page().getByLabel('Token').fill(secured().tokens.root);
      await press('Sign in');
      await heading('Overview');
      await see('No queues yet');
      await see('polymq send');
      await press('Sign out');
      await page().getByLabel('Token').waitFor();
      await page().goto('about:blank');
    });
  });
});
