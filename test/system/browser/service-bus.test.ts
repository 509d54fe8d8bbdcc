import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Namespace } from '../../clients/service-bus/namespace.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };
const TOMORROW = new Date(Date.now() + 86_400_000);

describe.skipIf(found === undefined)('Service Bus in the console', () => {
  const server = useServer({ connectors: ['service-bus'], alone: true });
  const namespace = new Namespace(server);
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(server(), 'api'));
  }, PATIENCE.timeout);
  afterAll(() => browser.close());

  const go = (hash: string, ready = 'h1'): Promise<void> => showView(page, { name: '', hash, ready });
  const texts = (selector: string) => expect.poll(() => page.locator(selector).allTextContents(), PATIENCE);
  const column = (title: string) => texts(`td[data-title="${title}"]`);
  const titled = (name: string): Promise<void> =>
    page.getByRole('heading', { name, exact: true, level: 1 }).waitFor();

  /** Opens a dialog, fills its fields and submits it. */
  async function submit(
    opener: string,
    fields: Readonly<Record<string, string>>,
    button: string,
  ): Promise<void> {
    await page.getByRole('button', { name: opener, exact: true }).click();
    const dialog = page.getByRole('dialog');
    for (const [label, value] of Object.entries(fields))
      await dialog.getByLabel(new RegExp(`^${label}`)).fill(value);
    await dialog.getByRole('button', { name: button }).last().click();
    await dialog.waitFor({ state: 'detached' });
  }

  it('creates, edits and deletes a topic, its subscription and its rules, and draws the rules', async () => {
    await go('#/topics?kind=servicebus-topic');
    await submit('Create', { name: 'events' }, 'Create');
    await titled('events');
    await submit('Subscribe', { name: 'large' }, 'Create');
    await titled('events/Subscriptions/large');
    await submit('Edit', { maxDeliveryCount: '4' }, 'Save');
    await submit('Add a rule', { name: 'total', sqlFilter: 'total > 10' }, 'Create');
    await titled('events/Subscriptions/large/Rules/total');
    await submit('Edit', { sqlFilter: 'total > 100' }, 'Save');
    await go('#/topics?kind=servicebus-topic', 'td');
    await column('Subscriptions').toEqual(['1']);
    await go('#/topology?view=map', '.node');
    await texts('.node .name').toEqual(expect.arrayContaining(['events', 'large']));
    await page.locator('svg').getByText('total > 100').last().waitFor({ state: 'attached' });
    await go(`#/servicebus-rule/${encodeURIComponent('events/subscriptions/large,$default')}`, 'dl');
    await submit('Delete', {}, 'Delete');
    expect(
      await namespace.api('GET', 'resources/servicebus-subscription/events%2Fsubscriptions%2Flarge'),
    ).toMatchObject({
      definition: { maxDeliveryCount: 4, rules: [{ name: 'total', sqlFilter: 'total > 100' }] },
    });

    await namespace
      .client()
      .createSender('events')
      .scheduleMessages({ body: Buffer.from('later') }, TOMORROW);
    await go('#/servicebus-topic/events', 'dl');
    await page.getByRole('link', { name: 'Scheduled messages' }).click();
    await column('Body').toEqual(['later']);
    await submit('Delete', {}, 'Delete');
    expect(await namespace.api('GET', 'resources?protocol=servicebus')).toMatchObject({ resources: [] });
  });

  it("shows sessions and deferred and scheduled messages in Service Bus's words, and redrives a dead letter", async () => {
    await namespace.create('queue', { name: 'orders', requiresSession: true, lockDuration: 'PT5M' });
    const client = namespace.client();
    const sessionId = 'customer 7';
    const order = (body: string) => ({ body: Buffer.from(body), sessionId });
    await client.createSender('orders').sendMessages(['deferred', 'dead', 'locked', 'waiting'].map(order));
    await client.createSender('orders').scheduleMessages(order('scheduled'), TOMORROW);
    const receiver = await client.acceptSession('orders', sessionId, { skipParsingBodyAsJson: true });
    const next = async () => (await receiver.receiveMessages(1))[0]!;
    await receiver.deferMessage(await next());
    await receiver.deadLetterMessage(await next(), {
      deadLetterReason: 'BadAddress',
      deadLetterErrorDescription: 'No such street',
    });
    await next();

    await receiver.setSessionState({ step: 2 });
    await client.createSender('orders').sendMessages({ body: 'other', sessionId: 'customer 8' });
    await go('#/servicebus-queue/orders', 'td');
    await column('Session id').toEqual([sessionId, 'customer 8']);
    await column('Held by').toEqual([expect.stringContaining('127.0.0.1'), 'Nobody']);
    await column('Active').toEqual(['1', '1']);
    await column('Locked').toEqual(['1', '0']);
    await column('Session state').toEqual([expect.stringContaining('{"step":2}'), 'None']);
    await (
      await client.acceptSession('orders', 'customer 8', { receiveMode: 'receiveAndDelete' })
    ).receiveMessages(1);
    await go('#/queues', 'td');
    await texts('td.main a').toEqual(['orders', '1 dead letter']);

    await go('#/servicebus-queue/orders?tab=messages', 'td');
    await column('Session id').toEqual([sessionId]);
    await column('State').toEqual([expect.stringContaining(`session ${sessionId}`)]);
    await page.getByRole('link', { name: /^Locked/ }).click();
    await column('Body').toEqual(['locked']);
    await page.getByRole('link', { name: /^Scheduled or deferred/ }).click();
    await column('State').toEqual(['deferred', 'scheduled']);
    await column('Due').toEqual(['', expect.stringMatching(/\d/)]);

    await go('#/servicebus-dead-letter-queue/orders?tab=messages', 'td');
    await column('Reason').toEqual(['BadAddress: No such street']);
    await page.getByLabel('Select all shown').check();
    await submit('Redrive', {}, 'Redrive');
    expect([await next(), await next()]).toMatchObject([order('waiting'), order('dead')]);
  });
});
