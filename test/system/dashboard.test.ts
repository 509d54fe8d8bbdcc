import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../src/app/index.js';
import type { ChannelName } from '../../src/core/channel-name.js';
import { useSecuredServer } from '../interop/security/secured-server.js';
import { program } from '../support/foreign.js';
import { urlOf, useServer } from '../support/server.js';

const found = program('chromium');
const as = (name: string): ChannelName => name as ChannelName;

describe.skipIf(found === undefined)('the dashboard in a browser', () => {
  let browser: Browser;
  const problems: string[] = [];
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
  });
  afterAll(() => browser.close());

  async function open(running: RunningBroker, path = ''): Promise<Page> {
    const page = await browser.newPage();
    problems.splice(0);
    page.on('pageerror', (error) => problems.push(String(error)));
    await page.goto(`${urlOf(running, 'api')}/${path}`);
    return page;
  }

  describe('of an open broker', () => {
    const server = useServer({ connectors: ['amqp', 'gcp'] });
    beforeAll(async () => {
      const { broker } = server();
      for (const channel of ['orders', 'others'].map(as))
        await broker.change([{ do: 'create-queue', channel }]);
      await broker.send([{ channel: as('orders'), body: Buffer.from('{"coffee":1}') }]);
      await broker.change([{ do: 'create-log', channel: as('news') }]);
      await broker.append([{ channel: as('news'), body: Buffer.from('stored news') }]);
    });

    it('lists queues, and shows what is in one without taking it', async () => {
      const page = await open(server());
      const row = page.getByRole('row', { name: /^orders 1 0 0/ });
      await row.getByRole('link').click();
      await page.getByRole('code').getByText('{"coffee":1}').click();
      await page.getByText('"coffee": 1').waitFor();
      expect(server().broker.queueStats(as('orders'))).toMatchObject({ ready: 1, inFlight: 0, delivered: 0 });
      expect(problems).toEqual([]);
      await page.close();
    });

    it('sends, moves and purges, the last only when it is confirmed', async () => {
      const page = await open(server(), '#/queues/orders');
      await page.getByText('Send a message').click();
      await page.getByLabel('Body').fill('from a browser');
      await page.getByRole('button', { name: 'Send' }).click();
      await page.getByText('Sent 1 message.').waitFor();
      await page.getByText('Move all ready messages').click();
      await page.getByLabel('Target queue or topic').fill('others');
      await page.getByRole('button', { name: 'Move' }).click();
      await page.getByText('Moved 2 messages.').waitFor();
      await page.goto(`${urlOf(server(), 'api')}/#/queues/others`);
      await page.getByRole('code').getByText('from a browser').waitFor();
      await page.getByText('Purge').click();
      const button = page.getByRole('button', { name: 'Delete all messages' });
      page.once('dialog', (dialog) => void dialog.dismiss());
      await button.click();
      expect(server().broker.queueStats(as('others'))?.ready).toBe(2);
      page.once('dialog', (dialog) => void dialog.accept());
      await button.click();
      await page.getByText('Deleted 2 messages.').waitFor();
      expect(server().broker.queueStats(as('others'))?.ready).toBe(0);
      expect(problems).toEqual([]);
      await page.close();
    });

    it('moves messages once to a topic that feeds their queue', async () => {
      const put = (path: string, body: object): Promise<Response> =>
        fetch(`${urlOf(server(), 'gcp')}/v1/projects/p/${path}`, {
          method: 'PUT',
          body: JSON.stringify(body),
        });
      await put('topics/loop', {});
      await put('subscriptions/loop', { topic: 'projects/p/topics/loop' });
      await server().broker.send([{ channel: as('gcp.sub.loop'), body: Buffer.from('again') }]);
      const page = await open(server(), '#/queues/gcp.sub.loop');
      await page.getByText('Move all ready messages').click();
      await page.getByLabel('Target queue or topic').fill('gcp.loop');
      await page.getByRole('button', { name: 'Move' }).click();
      await page.getByText('Moved 1 message.').waitFor();
      expect(server().broker.logStats(as('gcp.loop'))?.events).toBe(1);
      expect(problems).toEqual([]);
      await page.close();
    });

    it('shows stored events, and live ones as they come', async () => {
      const page = await open(server(), '#/logs/news');
      await page.getByRole('code').getByText('stored news').waitFor();
      await page.getByRole('link', { name: 'Live events' }).click();
      await page.getByLabel('Channel or pattern').fill('now');
      await page.getByRole('button', { name: 'Listen' }).click();
      await expect
        .poll(() =>
          server()
            .broker.live.activity('events')
            .map(({ channel }) => channel),
        )
        .toEqual(['now']);
      const { live } = server().broker;
      live.publish({
        id: '1',
        clientId: 'c',
        channel: as('now'),
        metadata: '',
        tags: new Map(),
        body: Buffer.from('live news'),
      });
      await page.getByRole('code').getByText('live news').waitFor();
      expect(problems).toEqual([]);
      await page.close();
    });
  });

  describe('of a broker that requires a token', () => {
    const server = useSecuredServer();

    it('asks for a token and rejects an invalid one', async () => {
      const page = await open(server().running);
      await page.getByLabel('Token').fill('nonsense');
      await page.getByRole('button', { name: 'Sign in' }).click();
      await page.getByText('This token is invalid or has expired.').waitFor();
      await page.getByLabel('Token').fill(server().tokens.root);
      await page.getByRole('button', { name: 'Sign in' }).click();
      await page.getByRole('heading', { name: 'Polymq' }).waitFor();
      await page.getByText('No queues.').waitFor();
      expect(problems).toEqual([]);
      await page.close();
    });
  });
});
