import { chromium } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { User } from '../../clients/teams/teams.ts';
import { startProvider } from '../../support/broker/identity-provider.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { DESKTOP } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');

// It needs Chromium, which `npm run test:setup` installs.
it.skipIf(found === undefined)(
  'signs in with a password and with a provider, and manages users',
  { timeout: 180_000 },
  async () => {
    const provider = await startProvider();
    const oidc = { issuer: provider.issuer, clientId: 'console', clientSecret: 'a secret: 100%' };
    const users = [
      { name: 'root', password: 'root-secret', admin: true },
      { name: 'alice', admin: true },
    ];
    const running = await startServer({
      alone: true,
      config: { authentication: { enable: true, users, oidc } },
    });
    onTestFinished(() => running.stop(0));
    provider.configure([provider.key], urlOf(running, 'api'));
    await fetch(`${urlOf(running, 'api')}/api/v1/migrations/rabbitmq/import`, {
      method: 'POST',
      headers: { authorization: 'Bearer root~root-secret', 'content-type': 'application/json' },
      body: JSON.stringify({ definitions: JSON.stringify({ users: [{ name: 'legacy', password: 'x' }] }) }),
    });
    const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: DESKTOP });
    // The provider's login page asks for a font from the internet.
    await page.route(
      ({ hostname }) => hostname !== '127.0.0.1',
      (route) => route.abort(),
    );
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const fill = (label: string, text: string) => page.getByLabel(label, { exact: true }).fill(text);
    const see = (text: string) => page.getByText(text).first().waitFor();

    await page.addInitScript(`new MutationObserver(() => {
      if (document.body?.innerText.includes('requires a token')) globalThis.hasAskedForToken = true;
    }).observe(document, { childList: true, subtree: true })`);
    await page.goto(`${urlOf(running, 'api')}/#/users`);
    await fill('User', 'root');
    expect(await page.evaluate('globalThis.hasAskedForToken')).toBeUndefined();
    for (const [password, answer] of [
      ['wrong', 'This login is invalid'],
      ['root-secret', 'Declared in the configuration'],
    ] as const) {
      await fill('User', 'root');
      await fill('Password', password);
      await press('Sign in');
      await see(answer);
    }
    const root = new User(() => running);
    expect(await root.api('GET audit?type=login-failed')).toMatchObject({
      entries: [{ user: 'root', count: 1 }],
    });
    await see('Signed in as root');
    const former = await root.add('shop', { admin: true });
    await former.api('POST resources/route', { name: 'feed', from: 'sqs.a', to: 'sqs.b' });
    await root.api('DELETE users/shop');
    await press('Add user');
    await fill('Name', 'shop');
    await fill('Write', 'amqp.default.my queue');
    await press('Add');
    await see('write %20');
    await fill('Write', 'sqs.orders, sqs.payroll\nmqtt.shop/*');
    await press('Add');
    await see('AWS_ACCESS_KEY_ID=shop');
    await press('Close');
    await see('already owns the route feed');
    await press('Rotate shop');
    await press('Rotate secret');
    await see('Save these now');
    await press('Close');
    await see('Old secret ends');
    await page.getByText('sqs.orders', { exact: true }).waitFor();
    await press('Sign out');

    const signInAs = async (user: object): Promise<void> => {
      await fill('Password', (await root.api<Json<'UserWithSecret'>>('POST users', user)).secret!.token);
      await press('Sign in');
    };
    await signInAs({ name: 'ops', admin: true });
    await press('Rotate ops');
    await page.getByLabel('The old secret').selectOption('0');
    await press('Rotate secret');
    await see('Save these now');
    await page.waitForResponse((answer) => answer.url().endsWith('/users') && answer.ok());
    await press('Close');
    await press('Sign out');

    await signInAs({ name: 'team', read: ['sqs.*'] });
    await see('Only an administrator can open this page');
    expect(await page.getByRole('navigation').innerText()).not.toMatch(
      /Connections|Memory|Strict|Users|Audit/,
    );
    expect(await root.api('GET audit?type=denied&search=team')).toMatchObject({ entries: [] });
    await press('Sign out');

    await press('Continue with single sign-on');
    await page.locator('[name=login]').fill('alice');
    await page.locator('[name=password]').fill('any');
    await press('Sign-in');
    await press('Continue');
    await press('Edit shop');
    expect(page.url()).toBe(`${urlOf(running, 'api')}/#/users`);
    await fill('Write', 'sqs.orders');
    await press('Save');
    await press('Remove shop');
    await press('Remove user');
    await see('Imported from RabbitMQ');
    await press('Remove legacy');
    await press('Remove user');
    await page.getByRole('link', { name: 'Audit log' }).click();
    await see('remove shop');
    await see('remove legacy');
    expect(await page.locator('tr', { hasText: '-write:mqtt.shop/*' }).innerText()).toContain('alice');

    await page.getByLabel('Search the audit log').fill('no such text');
    await see('No matches');

    const partly = await startServer({
      alone: true,
      config: { connectors: { mqtt: { users: [{ name: 'a', password: 'b' }] } } },
    });
    onTestFinished(() => partly.stop(0));
    await page.goto(urlOf(partly, 'api'));
    await see(`${partly.address('aws').port} (aws)`);
  },
);
