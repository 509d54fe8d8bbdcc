import { gzipSync } from 'node:zlib';
import { ReceiveMessageCommand } from '@aws-sdk/client-sqs';
import { connect, type GetMessage } from 'amqplib';
import axe from 'axe-core';
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { SHOP_CONFIG } from '../../support/console/shop.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };

describe.skipIf(found === undefined)('reading and sending messages in the console', () => {
  const server = useServer({ config: SHOP_CONFIG, alone: true });
  let browser: Browser;
  let page: Page;
  let api: AdminApi;
  let sdk: SdkClients;

  beforeAll(async () => {
    api = new AdminApi(server());
    sdk = new SdkClients(server());
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(server(), 'api'));
    await page.evaluate(axe.source);
  });
  afterAll(() => Promise.all([browser.close(), sdk.close()]));

  const go = (hash: string): Promise<void> => showView(page, { name: '', hash, ready: 'h1' });
  const dialog = (): Locator => page.getByRole('dialog');
  const field = (label: string): Locator => dialog().getByLabel(label, { exact: true });
  const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
  const confirm = async (button: string): Promise<void> => {
    await dialog().getByRole('button', { name: button, exact: true }).click();
    await dialog().waitFor({ state: 'detached' });
  };
  const addAttribute = async (row: number, name: string, type: string, value: string): Promise<void> => {
    await press('Add');
    await field(`Name ${row}`).fill(name);
    await field(`Type ${row}`).selectOption(type);
    await field(`Value ${row}`).fill(value);
  };
  const openCopy = async (channel: string): Promise<void> => {
    await go(`#/queues/${channel}?tab=messages`);
    await page.locator('button.preview').first().click();
    await press('Send a copy');
    await dialog().getByText('Gets the message.').first().waitFor();
  };
  const expectAccessible = async (): Promise<void> => {
    const run =
      "axe.run({ resultTypes: ['violations'], preload: false }).then((result) => result.violations)";
    const serious = (await page.evaluate<axe.Result[]>(run)).filter(
      ({ impact }) => impact === 'serious' || impact === 'critical',
    );
    expect(serious.map(({ id, nodes }) => `${id} at ${nodes[0]?.html}`)).toEqual([]);
  };

  it('lists the five messages inside SNS dead letters', async () => {
    for (const name of ['failed', 'gone']) await api.create('sqs-queue', { name });
    await api.create('sns-topic', { name: 'orders' });
    await go('#/sns-topic/orders');
    await press('Subscribe');
    await field('queue').fill('gone');
    await field('Dead-letter queue').selectOption({ label: 'failed' });
    await confirm('Create');
    await api.call('DELETE', 'resources/sqs-queue/gone');
    const orders = [1, 2, 3, 4, 5].map((number) => `{"order":"A-10${number}"}`);
    for (const body of orders)
      await api.call('POST', 'queues/sns.orders/publish', { body, attributes: { shop: 'north' } });
    await api.call('POST', 'test/wait', { channel: 'sqs.failed', count: 5, timeoutMs: PATIENCE.timeout });
    await go('#/dead-letters');
    await page.getByRole('link', { name: 'failed', exact: true }).click();
    await expect
      .poll(async () => (await page.locator('button.preview code').allInnerTexts()).sort(), PATIENCE)
      .toEqual(orders);
    await page.locator('button.preview').first().click();
    await dialog().getByText('Attributes in the envelope').waitFor();
    await dialog().getByText('As hex').click();
    expect(await field('The raw bytes').innerText()).toMatch(/^0000 {2}7b0a 2020 2254/);
    await expectAccessible();
  });

  it('sends a file with AMQP properties and typed headers, decodes it, and sends an equal copy', async () => {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const amqp = await connection.createConfirmChannel();
    await amqp.assertQueue('jobs');
    const get = async () => (await amqp.get('jobs', { noAck: true })) as GetMessage;
    const buffer = gzipSync(Buffer.from('0a05412d313031109601', 'hex'));
    await go('#/queues/amqp.default.jobs?action=send');
    await field('Or send a file').setInputFiles({ name: 'order.gz', mimeType: 'application/gzip', buffer });
    await dialog().getByText('order.gz').waitFor();
    await addAttribute(1, 'attempt', 'int32', '3');
    await addAttribute(2, 'urgent', 'boolean', 'true');
    await field('Content type').fill('application/x-protobuf');
    await field('Correlation id').fill('42');
    await field('Reply to').fill('answers');
    await expectAccessible();
    await confirm('Send');
    expect(await get()).toMatchObject({
      content: buffer,
      properties: {
        contentType: 'application/x-protobuf',
        correlationId: '42',
        replyTo: 'answers',
        headers: { attempt: 3, urgent: true },
      },
    });

    const headers = {
      at: { '!': 'timestamp', value: 60 },
      nested: { raw: Buffer.from([255]) },
      lines: 'a\r\nb',
      n: 7,
    };
    await amqp.bindQueue('jobs', 'amq.direct', 'job');
    amqp.publish('amq.direct', 'job', buffer, {
      headers,
      userId: 'guest',
      appId: '',
      timestamp: 5,
      replyTo: 'answers',
    });
    await amqp.waitForConfirms();
    await go('#/queues/amqp.default.jobs?tab=messages');
    await page.getByText('{"1":"A-101","2":150}').click();
    await dialog().getByText('are a guess').waitFor();
    expect(await field('The raw bytes').innerText()).toMatch(/^0000 {2}1f8b 08/);
    await openCopy('amqp.default.jobs');
    expect(await field('Value 3').inputValue()).toBe(String.raw`a\r\nb`);
    await expectAccessible();
    await confirm('Send');
    const [original, copy] = [await get(), await get()];
    expect([copy.content, copy.properties, copy.fields.routingKey]).toEqual([
      buffer,
      original.properties,
      'job',
    ]);
  });

  it('sends typed SQS attributes, and a changed copy to the same FIFO queue', async () => {
    const QueueUrl = await sdk.queues.create({ FifoQueue: 'true' }, 'typed');
    await go('#/sqs-queue/typed.fifo?action=send');
    await field('Body').fill('first');
    await addAttribute(1, 'total', 'Number', '12');
    await addAttribute(2, 'raw', 'Binary', '/wA=');
    await field('Message group id').fill('g');
    await field('Deduplication id').fill('d');
    await confirm('Send');
    await openCopy('sqs.typed.fifo');
    await field('Body').fill('second');
    await confirm('Send');
    const all = {
      MessageAttributeNames: ['All'],
      MessageSystemAttributeNames: ['All' as const],
      MaxNumberOfMessages: 10,
    };
    const shared = {
      Attributes: { MessageGroupId: 'g' },
      MessageAttributes: {
        total: { DataType: 'Number', StringValue: '12' },
        raw: { DataType: 'Binary', BinaryValue: new Uint8Array([255, 0]) },
      },
    };
    expect((await sdk.sqs.send(new ReceiveMessageCommand({ QueueUrl, ...all }))).Messages).toMatchObject([
      { Body: 'first', ...shared },
      { Body: 'second', ...shared },
    ]);
  });

  it("publishes the copy of a subscription's message to its topic", async () => {
    await sdk.pubSubTopic('views');
    await api.call('POST', 'queues/gcp.views/publish', {
      body: 'one\r\ntwo',
      attributes: { page: 'home' },
      groupId: 'k',
    });
    await openCopy('gcp.sub.views-inbox');
    await confirm('Send');
    const message = { data: 'one\r\ntwo', attributes: { page: 'home' }, orderingKey: 'k' };
    expect(await sdk.pull('views')).toEqual([message, message]);
  });

  it('sets, changes and removes the dead-letter queue of an SQS queue', async () => {
    for (const name of ['first-dlq', 'second-dlq']) await api.create('sqs-queue', { name });
    const policy = async (): Promise<unknown> => {
      const { definition } = await api.call<{ definition: { attributes: Record<string, string> } }>(
        'GET',
        'resources/sqs-queue/picked',
      );
      return JSON.parse(definition.attributes['RedrivePolicy'] ?? 'null');
    };
    await go('#/queues?kind=sqs-queue');
    await press('Create');
    await field('name').fill('picked');
    await field('Dead-letter queue').selectOption({ label: 'first-dlq' });
    await field('maxReceiveCount').fill('3');
    await expectAccessible();
    await confirm('Create');
    expect(await policy()).toEqual({
      deadLetterTargetArn: expect.stringMatching(/:first-dlq$/),
      maxReceiveCount: 3,
    });
    for (const [label, expected] of [
      ['second-dlq', { deadLetterTargetArn: expect.stringMatching(/:second-dlq$/), maxReceiveCount: 3 }],
      ['None', null],
    ] as const) {
      await go('#/sqs-queue/picked');
      await press('Edit');
      await field('Dead-letter queue').selectOption({ label });
      await confirm('Save');
      expect(await policy()).toEqual(expected);
    }
  });
});
