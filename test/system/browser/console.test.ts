import { readFileSync } from 'node:fs';
import axe from 'axe-core';
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.js';
import { useSecuredServer } from '../../interop/security/secured-server.js';
import {
  consoleViews,
  DESKTOP,
  PHONE,
  showView,
  type ConsoleView,
} from '../../support/console/console-pages.js';
import { program } from '../../support/harness/foreign.js';
import { urlOf, useServer } from '../../support/broker/server.js';
import { Shop, SHOP_CONFIG } from '../../support/console/shop.js';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };
const LONG_NAME = 'checkout-service-payment-authorization-requests-eu-west-1';

describe.skipIf(found === undefined)('the console in a browser', () => {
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
      { createMissing: true },
    );
  };
  /** Submits the dialog, and waits until it has closed. */
  const confirm = async (button: string): Promise<void> => {
    await press(button, dialog());
    await dialog().waitFor({ state: 'detached' });
  };

  describe('on every page', () => {
    beforeAll(async () => {
      await shop.admin('resources/sqs-queue', { name: LONG_NAME });
      const connection = await shop.consumeAmqp('stock-service', 'stock-updates');
      return () => connection.close();
    });

    it('axe-core finds no serious issue in either theme', async () => {
      await page.evaluate(axe.source);
      const issues: string[] = [];
      for (const view of views) {
        await showView(page, view);
        // The themes differ only in their colours.
        for (const [colorScheme, options] of [
          ['light', {}],
          ['dark', { runOnly: ['color-contrast', 'link-in-text-block'] }],
        ] as const) {
          await page.emulateMedia({ colorScheme });
          const run = `axe.run(${JSON.stringify({ ...options, resultTypes: ['violations'], preload: false })}).then((result) => result.violations)`;
          for (const { id, impact, nodes } of await page.evaluate<axe.Result[]>(run))
            if (impact === 'serious' || impact === 'critical')
              issues.push(`${view.name}, ${colorScheme}: ${id} at ${nodes[0]?.html}`);
        }
      }
      await page.emulateMedia({ colorScheme: 'light' });
      expect(issues).toEqual([]);
    }, 300_000);

    it('nothing overflows a phone, and names do not wrap letter by letter', async () => {
      await page.setViewportSize(PHONE);
      const overflowing = `[...document.querySelectorAll('html, .card:not(.chart), .dialog-body')].filter((box) => box.scrollWidth > box.clientWidth).length`;
      for (const view of views) {
        await showView(page, view);
        expect([view.name, await page.evaluate(overflowing)]).toEqual([view.name, 0]);
      }
      await go('#/queues', 'td');
      const lines = `[...document.querySelectorAll('td.main a')].map((link) => [link.textContent, link.getClientRects().length])`;
      const wrapped = (await page.evaluate<[string, number][]>(lines)).filter(([, count]) => count > 1);
      expect(wrapped).toEqual([[LONG_NAME, 2]]);
    });
  });

  it('remembers the chosen theme', async () => {
    await press('Switch theme');
    await page.reload();
    await page.locator('html[data-theme=dark] h1').waitFor();
    expect(await page.evaluate('getComputedStyle(document.documentElement).colorScheme')).toBe('dark');
  });

  it('counts the two subscriptions of a topic', async () => {
    await go('#/topics?search=page-views');
    expect(await page.locator('td[data-title=Subscriptions]').innerText()).toBe('2');
  });

  it('shows a large number as it was sent, and leaves the message in its queue', async () => {
    await fill('numbers', ['{"id":1234567890123456789}']);
    await go('#/queues/numbers');
    await follow('Messages 1');
    await page.locator('button.preview').click();
    expect(await dialog().locator('pre').innerText()).toBe('{\n  "id": 1234567890123456789\n}');
    expect(stats('numbers')).toMatchObject({ ready: 1, inFlight: 0, delivered: 0 });
  });

  it('shows markup in a message as text, and allows no inline code', async () => {
    const markup = '<img src=x onerror="window.ran=1"><script>window.ran=1</script>';
    await shop.admin('resources/native-queue', { name: 'markup' });
    await shop.publish('native-queue/markup', markup, { attributes: { note: markup } });
    await go('#/native-queue/markup?tab=messages');
    await expectRows([markup]);
    await page.locator('button.preview').click();
    expect(await dialog().locator('pre').innerText()).toBe(markup);
    expect(await dialog().getByText(markup).count()).toBe(2);
    expect(await page.evaluate("[window.ran, document.querySelector('main img, main script')]")).toEqual([
      undefined,
      null,
    ]);
    const policy = (await fetch(urlOf(server(), 'api'))).headers.get('content-security-policy');
    expect(policy).toContain("default-src 'self'");
    expect(policy).not.toContain('unsafe');
  });

  it('creates, edits, fills, purges and deletes a queue', async () => {
    await go('#/queues');
    await press('Create');
    await dialog().getByLabel('SQS queue').check();
    await field('name').fill('not valid');
    await press('Create', dialog());
    await dialog().getByRole('alert').waitFor();
    await field('name').fill('returns');
    await field('VisibilityTimeout').fill('45');
    await confirm('Create');
    await see(/^arn:aws:sqs:.*:returns$/);
    await press('Edit');
    expect(await field('VisibilityTimeout').inputValue()).toBe('45');
    await field('VisibilityTimeout').fill('75');
    await confirm('Save');
    await see(/^VisibilityTimeout75 seconds$/);
    await follow('Send a message');
    await field('Body').fill('one mug');
    await confirm('Send');
    await press('Purge');
    await confirm('Cancel');
    expect(await bodies('sqs.returns')).toEqual(['one mug']);
    await press('Purge');
    await confirm('Delete all messages');
    expect(stats('sqs.returns')?.ready).toBe(0);
    await press('Delete');
    await confirm('Delete SQS queue');
    await heading('Queues');
    expect(stats('sqs.returns')).toBeUndefined();
  });

  it('shows that a route is blocked, and pauses and resumes it', async () => {
    await shop.admin('resources/route', { name: 'astray', from: 'nowhere', to: 'elsewhere' });
    for (const [state, button] of [
      ['blocked', 'Pause'],
      ['paused', 'Resume'],
    ] as const) {
      await go('#/routing?kind=route');
      await see(state, page.getByRole('row', { name: 'astray' }));
      await follow('astray');
      await press(button);
      await confirm(button);
    }
    await page.getByRole('button', { name: 'Pause' }).waitFor();
  });

  it('creates a binding and an alias', async () => {
    await go('#/topics');
    await follow('warehouse');
    await press('Bind');
    await field('destination').fill('shipping-labels');
    await field('routingKey').fill('return.*');
    await confirm('Create');
    await heading('warehouse to shipping-labels');
    await see('return.*');
    await go('#/routing?kind=alias');
    await press('Create');
    await field('alias').fill('pictures');
    await field('channel').fill('thumbnails');
    await confirm('Create');
    expect(server().broker.baseOf(channelName('pictures'))).toBe('thumbnails');
  });

  it('subscribes to a Pub/Sub topic, and removes the dead-letter policy again', async () => {
    const policy = page.getByText('deadLetterPolicy.deadLetterTopic');
    await shop.admin('resources/pubsub-topic', { name: 'rejected' });
    await shop.admin('resources/pubsub-topic', { name: 'sign-ups' });
    await go('#/pubsub-topic/sign-ups');
    await press('Subscribe');
    await field('name').fill('welcome');
    await field('Dead-letter topic').selectOption({ label: 'rejected' });
    await confirm('Create');
    await policy.waitFor();
    await press('Edit');
    await field('Dead-letter topic').selectOption({ label: 'None' });
    await confirm('Save');
    await policy.waitFor({ state: 'detached' });
    await heading('welcome');
  });

  it('opens and closes a dialog by keyboard, and returns the focus', async () => {
    await go('#/sqs-queue/payments');
    await page.getByRole('button', { name: 'Edit' }).press('Enter');
    await page.locator('dialog input:focus').waitFor();
    await page.keyboard.press('Escape');
    await dialog().waitFor({ state: 'detached' });
    expect(await page.locator(':focus').innerText()).toBe('Edit');
  });

  it('shows where a message would go, publishes it, and draws its trace', async () => {
    const before = stats('sqs.fraud-review')!.ready;
    const destination = dialog().getByRole('listitem').filter({ hasText: 'fraud-review' });
    await go('#/sns-topic/orders?action=send');
    await field('Body').fill('{"order":1}');
    await see('Does not get it', destination);
    await press('Add');
    await field('Name 1').fill('risk');
    await field('Value 1').fill('high');
    await see('Gets the message.', destination);
    expect(stats('sqs.fraud-review')?.ready).toBe(before);
    await confirm('Send');
    await follow('Show its trace');
    await see('enqueued', page.locator('.timeline > li', { hasText: 'sqs.fraud-review' }));
    expect(stats('sqs.fraud-review')?.ready).toBe(before + 1);
  });

  it('pages through a queue, searches all of it, and shows delayed messages', async () => {
    await fill(
      'haystack',
      Array.from({ length: 3000 }, (_, n) => JSON.stringify({ item: { n } })),
    );
    await go('#/native-queue/haystack?tab=messages');
    await press('Show more');
    await see('100 of 3,000 messages');
    await page.getByLabel('Search in').selectOption('field');
    await page.getByLabel('Field path').fill('item.n');
    await page.getByLabel('Search for').fill('2999');
    // The first step gets no response, so the search is still running when it is cancelled.
    await page.route('**/search', () => undefined, { times: 1 });
    await Promise.all([page.waitForRequest('**/search'), press('Search')]);
    await page.getByRole('progressbar').waitFor();
    await press('Cancel');
    await press('Continue search');
    await see('1 found · searched 3,000 of 3,000 messages');
    await page.reload();
    await expectRows(['{"item":{"n":2999}}']);
    await go('#/native-queue/thumbnails?tab=messages&state=delayed');
    await expectRows(['{"image":"travel-mug.jpg"}']);
  });

  it('redrives, edits, downloads and deletes dead letters', async () => {
    await shop.admin('resources/sqs-queue', { name: 'jobs-dlq' });
    await shop.admin('resources/sqs-queue', {
      name: 'jobs',
      deadLetter: { queue: 'jobs-dlq', maxReceiveCount: 2 },
    });
    for (const body of ['retry 1', 'retry 2', 'tpyo', 'junk']) await shop.publish('sqs-queue/jobs', body);
    await shop.exhaust('jobs');
    await go('#/dead-letters');
    await follow('jobs-dlq');
    const row = page.getByRole('row', { name: /junk/ });
    expect(await row.locator('[data-title=Source]').innerText()).toContain('jobs');
    expect(await row.locator('[data-title=Reason]').innerText()).toMatch(/receive|deliver/i);
    expect(await row.locator('[data-title=Deliveries]').innerText()).toBe('2');

    await page.getByLabel('Search for').fill('retry');
    await press('Search');
    await see('2 found');
    await press('Select all matches');
    await press('Redrive');
    await confirm('Redrive');
    await see('Redrove 2 messages.');

    await go('#/sqs-queue/jobs-dlq?tab=messages');
    await press('tpyo');
    await press('Edit and redrive');
    await field('Body').fill('typo');
    await confirm('Redrive');
    await expectRows(['junk']);
    expect((await bodies('sqs.jobs')).sort()).toEqual(['retry 1', 'retry 2', 'typo']);

    await row.getByRole('checkbox').check();
    const [download] = await Promise.all([page.waitForEvent('download'), press('Download')]);
    expect(JSON.parse(readFileSync(await download.path(), 'utf8'))).toMatchObject({ body: 'junk' });
    await press('Delete selected');
    await confirm('Delete');
    await see('polymq send');
    expect(stats('sqs.jobs-dlq')?.ready).toBe(0);
  });

  it.each([
    ['protobuf', '\n\rtpyo\u0010\u0000\\'],
    ['crlf', 'one\r\ntpyo\r\n'],
    ['mixed', '\ufeffone\r\ntpyo\n\r'],
  ])('edits a %s body and an attribute, and changes nothing else', async (name, text) => {
    const tags = new Map([
      ['note', 'a\r\ntpyo'],
      ['__proto__', 'x\ny'],
      ['', 'unnamed'],
    ]);
    const channel = channelName(`edit-${name}`);
    await server().broker.send([{ channel, body: Buffer.from(text), tags, metadata: 'm' }], {
      createMissing: true,
    });
    await fill(`${channel}-fixed`, ['first']);
    await go(`#/queues/${channel}?tab=messages`);
    await page.locator('button.preview').click();
    await press('Edit and redrive');
    for (const label of ['Body', 'Value 1'])
      await field(label).fill((await field(label).inputValue()).replace('tpyo', 'typo'));
    await field('Target queue').fill(`${channel}-fixed`);
    await confirm('Redrive');
    const [, fixed] = await server().broker.peek(channelName(`${channel}-fixed`), 2);
    expect(Buffer.from(fixed?.message.body ?? []).toString()).toBe(text.replace('tpyo', 'typo'));
    expect(fixed?.message.tags).toEqual(new Map([...tags, ['note', 'a\r\ntypo']]));
    expect(fixed?.message.metadata).toBe('m');
  });

  it('previews a large body in a queue and in a log, and downloads all of it', async () => {
    const body = Buffer.alloc(14 * 1024 * 1024, 'large\xff', 'latin1');
    const message = { channel: channelName('large'), body, tags: new Map([['big', 'v'.repeat(100_000)]]) };
    await server().broker.append([message], { createMissing: true });
    await server().broker.send([message], { createMissing: true });
    for (const hash of ['#/logs/large', '#/queues/large?tab=messages']) {
      await go(hash);
      await page.locator('button.preview').click();
      const [download] = await Promise.all([page.waitForEvent('download'), press('Download the raw body')]);
      expect(readFileSync(await download.path()).equals(body)).toBe(true);
      expect((await dialog().innerText()).length).toBeLessThan(10_000);
    }
    await press('Edit and redrive');
    await see('too large to edit here');
  });

  it('links each kind of resource in a trace to its page', async () => {
    await shop.admin('resources/amqp-exchange', { name: 'linked-x', type: 'fanout' });
    await shop.admin('resources/amqp-exchange', { name: 'twin', type: 'fanout' });
    await shop.admin('resources/amqp-queue', { name: 'twin' });
    await shop.admin('resources/sns-topic', { name: 'linked' });
    await shop.admin('resources/pubsub-topic', { name: 'linked-t' });
    await shop.admin('resources/pubsub-subscription', { name: 'linked-s', topic: 'linked-t' });
    await shop.admin('resources/native-log', { name: 'linked-both' });
    await shop.admin('resources/native-queue', { name: 'linked-both' });
    const exchange = (name: string): string => `amqp-exchange/${encodeURIComponent(`%2F/${name}`)}`;
    for (const [published, channel, opened = published] of [
      [exchange('linked-x'), 'amqp.default.linked-x'],
      ['sns-topic/linked', 'sns.linked'],
      ['pubsub-topic/linked-t', 'gcp.linked-t'],
      ['pubsub-topic/linked-t', 'gcp.sub.linked-s', 'pubsub-subscription/linked-s'],
      ['native-queue/linked-both', 'linked-both'],
      ['native-log/linked-both', 'linked-both'],
    ] as const) {
      await shop.publish(published, 'hi');
      await go(`#/trace?search=${channel}`, 'td');
      await follow(channel);
      await expect.poll(() => page.url(), PATIENCE).toContain(`#/${opened}`);
    }
    await shop.publish(exchange('twin'), 'hi');
    await go('#/trace?search=twin', 'td');
    await follow('amqp.default.twin');
    await see('Several');
    await follow('AMQP exchange twin');
    await expect.poll(() => page.url(), PATIENCE).toContain(exchange('twin'));
    await go('#/channels/amqp.default.deleted');
    await see('Nothing has this name');
  });

  it('moves messages once to a topic that feeds their queue', async () => {
    await shop.admin('resources/pubsub-topic', { name: 'loop' });
    await shop.admin('resources/pubsub-subscription', { name: 'loop', topic: 'loop' });
    await fill('gcp.sub.loop', ['again']);
    await go('#/queues/gcp.sub.loop');
    await press('Move');
    await field('Target queue or topic').fill('gcp.loop');
    await confirm('Move');
    await see('Moved 1 message.');
    expect(server().broker.logStats(channelName('gcp.loop'))?.events).toBe(1);
  });

  it('marks problems on the map, updates figures without a new layout, and focuses on a node', async () => {
    await shop.admin('resources/sqs-queue', { name: 'unread' });
    await shop.admin('resources/sns-topic', { name: 'unread-news' });
    await shop.admin('resources/sns-subscription', { topic: 'unread-news', queue: 'unread' });
    await go('#/topology?group=none', '.node');
    await press('Fit to window');
    let layouts = 0;
    page.on('worker', () => layouts++);
    await see('stock.#', page.locator('.edge text'));
    await shop.publish('sns-topic/unread-news', 'hello');
    await page.locator('.node.problem', { hasText: /SQS queue unread.*1 ready/s }).click();
    await see('no consumer', page.getByRole('complementary'));
    expect(layouts).toBe(0);
    await follow('Show only its paths');
    await expect
      .poll(async () => (await page.locator('.node .name').allTextContents()).sort(), PATIENCE)
      .toEqual(['unread', 'unread-news']);
  });

  it("goes from a queue's consumer to its connection, and says when that has closed", async () => {
    const connection = await shop.consumeAmqp('stock-keeper', 'stock-updates');
    await go(`#/amqp-queue/${encodeURIComponent('%2F/stock-updates')}`);
    await see(/\d+ unacknowledged · prefetch/);
    await page.getByRole('link', { name: /^stock-keeper \(127/ }).click();
    await see(/^amqplib /);
    await connection.close();
    await see('This connection has closed');
  });

  it('closes a connection', async () => {
    const connection = await shop.consumeAmqp('label-printer', 'shipping-labels');
    const closed = new Promise((resolve) => connection.once('close', resolve));
    await go('#/connections');
    await press('Close label-printer');
    await confirm('Close connection');
    await closed;
  });

  it('shows captured messages, stored events, and live events as they come', async () => {
    await go('#/captures?search=sign-in');
    await expectRows(['Your sign-in code is 481 516.']);
    await go('#/logs/audit');
    await expectRows([expect.stringContaining('refund')]);
    await go('#/live');
    await page.getByLabel('Channel or pattern').fill('now');
    await press('Watch');
    const { live } = server().broker;
    await page.getByText('Waiting for messages…').waitFor();
    live.publish({
      id: '1',
      clientId: 'c',
      channel: channelName('now'),
      metadata: '',
      tags: new Map(),
      body: Buffer.from('live news'),
    });
    await expectRows(['live news']);
  });

  it("shows a cluster's nodes while its other routes fail", async () => {
    const json = { node: 'a', members: [{ id: 'node-a', host: 'h', role: 'owner', epoch: 1, lag: 0 }] };
    await page.route('**/api/v1/*', (route) =>
      route.fulfill(
        route.request().url().endsWith('/cluster')
          ? { json }
          : { status: 503, json: { message: 'No leader.' } },
      ),
    );
    await go('#/cluster');
    await page.reload();
    await see('No leader.');
    await expectRows(['node-a']);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await page.reload();
  });

  it('sorts, pages and searches among all of 2,000 queues', async () => {
    const names = Array.from({ length: 2000 }, (_, n) => `bulk-${String(n).padStart(4, '0')}`);
    await server().broker.change(names.map((name) => ({ do: 'create-queue', channel: channelName(name) })));
    await fill('bulk-1999', ['the only message']);
    await shop.admin('resources/sqs-queue', { name: 'orders' });
    await go('#/queues?search=bulk-', 'td');
    await press('Next');
    await expectRows(names.slice(50, 100));
    await follow('Ready');
    await page.locator('tbody tr:first-child', { hasText: 'bulk-1999' }).waitFor();
    await page.getByLabel('Search by name').fill('orders');
    await expectRows(['orders']);
    expect(page.url()).toContain('#/queues?search=orders&sort=ready&order=desc');
    await go('#/topology', '.node');
    await see('Showing 2,000 of');
    expect(await page.locator('.node').count()).toBeLessThanOrEqual(60);
    await page.locator('.node:has(.pile)').first().click();
    await page.getByRole('link', { name: /^All .* resources/ }).waitFor();
  });

  describe('of a broker that requires a token', () => {
    const secured = useSecuredServer();

    it('rejects an invalid token, and then says how to send a first message', async () => {
      await page.goto(urlOf(secured().running, 'api'));
      await page.getByLabel('Token').fill('nonsense');
      await press('Sign in');
      await see('This token is invalid or has expired.');
      await page.getByLabel('Token').fill(secured().tokens.root);
      await press('Sign in');
      await heading('Overview');
      await see('No queues yet');
      await see('polymq send');
      await press('Sign out');
      await page.getByLabel('Token').waitFor();
      await page.goto('about:blank');
    });
  });
});
