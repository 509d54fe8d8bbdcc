import { gzipSync } from 'node:zlib';
import axe from 'axe-core';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { take } from '../../clients/cross-protocol/problems/scene.ts';
import { KafkaAdminApi, transact } from '../../clients/kafka/admin-support.ts';
import { batchOf, commit, produce, wireOf } from '../../clients/kafka/kafka-server.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';
import { setGroup, ShareMember } from '../../support/kafka/share-member.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };

describe.skipIf(found === undefined)('topics with partitions and their groups in the console', () => {
  const server = useServer({ connectors: ['kafka'], alone: true });
  let browser: Browser;
  let page: Page;
  let api: KafkaAdminApi;

  beforeAll(async () => {
    api = new KafkaAdminApi(server());
    browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(server(), 'api'));
    await page.evaluate(axe.source);
  }, PATIENCE.timeout);
  afterAll(() => browser.close());

  const go = (hash: string): Promise<void> => showView(page, { name: '', hash, ready: 'td' });
  const press = (name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).last().click();
  const column = (table: string, title: string) =>
    expect.poll(
      () => page.locator(`table[aria-label="${table}"] td[data-title="${title}"]`).allTextContents(),
      PATIENCE,
    );
  const expectAccessible = async (): Promise<void> => {
    const run =
      "axe.run({ resultTypes: ['violations'], preload: false }).then((result) => result.violations)";
    const serious = (await page.evaluate<axe.Result[]>(run)).filter(
      ({ impact }) => impact === 'serious' || impact === 'critical',
    );
    expect(serious.map(({ id, nodes }) => `${id} at ${nodes[0]?.html}`)).toEqual([]);
  };

  /** Two records in partition 1, an open transaction in partition 0, and a group at the start of both. */
  async function fill(name: string): Promise<void> {
    await api.topic(name, 2);
    const wire = await wireOf(server());
    const common = { key: Buffer.from('order-7'), timestamp: Date.now() };
    const headers = [
      { name: 'colour', value: Buffer.from('red') },
      { name: 'colour', value: null },
    ];
    await produce(wire, name, batchOf([{ ...common, value: gzipSync('{"total":42}'), headers }, common]), 1);
    await transact(server(), name, ['open']);
    await commit(wire, `${name}-readers`, name, [0, 0]);
  }

  it("shows a topic's partitions and groups, and resets a group after a preview", async () => {
    await fill('orders');
    await go('#/kafka-topic/orders');
    await column('Partitions', 'End').toEqual(['1', '2']);
    await column('Partitions', 'Open transaction at').toEqual(['0', '–']);
    await column('Consumer groups', 'Lag').toEqual(['2']);
    await expectAccessible();
    await go('#/groups');
    await column('Consumer groups', 'Lag').toEqual(['2']);
    await page.getByRole('link', { name: 'orders-readers' }).click();
    await column('Offsets', 'Lag').toEqual(['0', '2']);
    await press('Reset offsets');
    await page.getByLabel('Move to').selectOption('shift');
    await page.getByLabel('Shift', { exact: true }).fill('+1');
    await column('New offsets', 'After').toEqual(['0', '1']);
    await page.getByLabel('Move to').selectOption('latest');
    await column('New offsets', 'After').toEqual(['0', '2']);
    await expectAccessible();
    expect((await api.detail('group', 'orders-readers')).stats.lag).toBe(2);
    await press('Reset offsets');
    await column('Offsets', 'Lag').toEqual(['0', '0']);
  });

  it('shows the lag of a group without commits as unknown, and resets it in a topic of choice', async () => {
    await api.topic('fresh');
    await produce(await wireOf(server()), 'fresh', batchOf(['a', 'b']));
    const client = await kafka.connect({ port: (listener) => server().address(listener).port });
    onTestFinished(() => client.cut());
    await take(await client.consume('fresh', { group: 'fresh-readers' }), 2);
    await go('#/kafka-group/fresh-readers');
    await column('Offsets', 'Lag').toEqual(['Unknown']);
    await go('#/groups?search=fresh');
    await column('Consumer groups', 'Lag').toEqual(['Unknown']);
    await client.close();
    await page.getByRole('link', { name: 'fresh-readers' }).click();
    await press('Reset offsets');
    await page.getByLabel('Topic').selectOption('fresh');
    await column('New offsets', 'After').toEqual(['0']);
    await press('Reset offsets');
    await column('Offsets', 'Lag').toEqual(['2']);
  });

  it('shows what each member of a share group holds', async () => {
    await api.topic('jobs');
    const wire = await wireOf(server());
    await setGroup(wire, 'workers', {
      'share.auto.offset.reset': 'earliest',
      'share.record.lock.duration.ms': '3600000',
    });
    await produce(wire, 'jobs', batchOf(['a', 'b', 'c', 'd', 'e']));
    for (const name of ['ann', 'bob']) {
      const member = await new ShareMember(wire, name).join('jobs');
      await member.fetch({ maxRecords: 2, shareAcquireMode: 1 });
      if (name === 'bob') await member.ack(2, 2, 'accept');
    }
    await go('#/kafka-group/workers');
    await column('Acquired records', 'Offsets').toEqual(['0–1', '3']);
    await column('Offsets', 'Lag').toEqual(['4']);
    await expectAccessible();
  });

  it('searches more records than one request examines, and marks a binary value', async () => {
    await api.topic('long');
    const wire = await wireOf(server());
    await produce(wire, 'long', batchOf([{ value: Buffer.from('needle\xff', 'latin1') }]));
    await produce(wire, 'long', batchOf(Array.from({ length: 10_001 }, () => 'hay')));
    await go('#/kafka-topic/long?tab=messages&search=needle');
    await column('Records', 'Value').toEqual([expect.stringMatching(/^base64/)]);
    await page.getByLabel('From time').fill('2020-01-01T00:00');
    await page.getByText('Oldest first').waitFor();
    await page.getByRole('link', { name: /^Messages/ }).click();
    await expect.poll(() => page.getByLabel('From time').inputValue()).toBe('');
  });

  it('browses records from the newest or from an offset, and sends an exact copy', async () => {
    await fill('carts');
    await go('#/kafka-topic/carts?tab=messages');
    await column('Records', 'Value').toEqual(['tombstone', 'gzip{"total":42}']);
    await page.getByLabel('Partition', { exact: true }).selectOption('1');
    await page.getByLabel('From offset').press('ArrowUp');
    await column('Records', 'Offset').toEqual(['1']);
    await page.keyboard.press('ArrowDown');
    await column('Records', 'Offset').toEqual(['0', '1']);
    await page.locator('button.preview').first().click();
    expect(await page.getByRole('link', { name: 'Show trace' }).getAttribute('href')).toBe(
      '#/trace/carts-1%400',
    );
    await expectAccessible();
    await press('Send a copy');
    await press('Send');
    await column('Records', 'Offset').toEqual(['0', '1', '2']);
    const [copy, , original] = (await api.records('carts')).records;
    expect(copy).toMatchObject({ key: original?.key, body: original?.body, headers: original?.headers });
  });
});
