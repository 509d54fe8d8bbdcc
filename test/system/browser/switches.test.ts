/* The console says truly whether tracing and strict mode are on. */
import { chromium } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { DESKTOP } from '../../support/console/console-pages.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { found, PATIENCE } from './console-fixture.ts';

async function open(hash: string, config: ServerOptions['config']) {
  const running = await startServer({ alone: true, config });
  onTestFinished(() => running.stop(0));
  const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: DESKTOP });
  page.setDefaultTimeout(PATIENCE.timeout);
  await page.goto(`${urlOf(running, 'api')}/${hash}`);
  return { page, api: new AdminApi(running) };
}

describe.skipIf(found === undefined)('the console', PATIENCE, () => {
  it('turns tracing on with bodies, and follows a change through the API', async () => {
    const { page, api } = await open('#/trace', { trace: { enable: false } });
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    await button('Turn tracing on').click();
    await button('Turn on').click();
    await button('Turn tracing off').waitFor();
    expect(await api.call('GET', 'trace/settings')).toMatchObject({ enable: true, content: true });
    await api.call('PUT', 'trace/settings', { enable: false });
    await button('Turn tracing on').waitFor();
  });

  it('says that strict mode is on beside what it has accepted', async () => {
    const { page } = await open('#/strict', { strict: { enable: true } });
    await page.getByText('Strict mode is on. This page lists').waitFor();
  });
});
