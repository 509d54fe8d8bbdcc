import { describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { found, PATIENCE, useConsole } from './console-fixture.ts';

describe.skipIf(found === undefined)('monitoring in the console', () => {
  const { page, shop, server, go, press, follow, see, expectRows, confirm } = useConsole();

  it('links each kind of resource in a trace to its page', async () => {
    await shop().admin('resources/amqp-exchange', { name: 'linked-x', type: 'fanout' });
    await shop().admin('resources/amqp-exchange', { name: 'twin', type: 'fanout' });
    await shop().admin('resources/amqp-queue', { name: 'twin' });
    await shop().admin('resources/sns-topic', { name: 'linked' });
    await shop().admin('resources/pubsub-topic', { name: 'linked-t' });
    await shop().admin('resources/pubsub-subscription', { name: 'linked-s', topic: 'linked-t' });
    await shop().admin('resources/native-log', { name: 'linked-both' });
    await shop().admin('resources/native-queue', { name: 'linked-both' });
    const exchange = (name: string): string => `amqp-exchange/${encodeURIComponent(`%2F/${name}`)}`;
    for (const [published, channel, opened = published] of [
      [exchange('linked-x'), 'amqp.default.linked-x'],
      ['sns-topic/linked', 'sns.linked'],
      ['pubsub-topic/linked-t', 'gcp.linked-t'],
      ['pubsub-topic/linked-t', 'gcp.sub.linked-s', 'pubsub-subscription/linked-s'],
      ['native-queue/linked-both', 'linked-both'],
      ['native-log/linked-both', 'linked-both'],
    ] as const) {
      await shop().publish(published, 'hi');
      await go(`#/trace?search=${channel}`, 'td');
      await follow(channel);
      await expect.poll(() => page().url(), PATIENCE).toContain(`#/${opened}`);
    }
    await shop().publish(exchange('twin'), 'hi');
    await go('#/trace?search=twin', 'td');
    await follow('amqp.default.twin');
    await see('Several');
    await follow('AMQP exchange twin');
    await expect.poll(() => page().url(), PATIENCE).toContain(exchange('twin'));
    await shop().admin('resources/amqp-binding', { source: 'twin', destination: 'twin' });
    await shop().publish(exchange('twin'), 'through both');
    await go('#/trace?find=through both', '.timeline');
    await page().locator('.lane').getByRole('link', { name: 'amqp.default.twin' }).first().click();
    await see('Several');
    await go('#/channels/amqp.default.deleted');
    await see('Nothing has this name');
  });

  it('marks problems on the map, updates figures without a new layout, and focuses on a node', async () => {
    await shop().admin('resources/sqs-queue', { name: 'unread' });
    await shop().admin('resources/sns-topic', { name: 'unread-news' });
    await shop().admin('resources/sns-subscription', { topic: 'unread-news', queue: 'unread' });
    await go('#/topology?group=none', '.node');
    await press('Fit to window');
    let layouts = 0;
    page().on('worker', () => layouts++);
    await see('stock.#', page().locator('.edge text'));
    await shop().publish('sns-topic/unread-news', 'hello');
    await shop().admin('test/clock', { advanceMs: 60_000 });
    await page()
      .locator('.node.problem', { hasText: /SQS queue unread.*1 ready/s })
      .click();
    await see('no consumer', page().getByRole('complementary'));
    expect(layouts).toBe(0);
    await follow('Show only its paths');
    await expect
      .poll(async () => (await page().locator('.node .name').allTextContents()).sort(), PATIENCE)
      .toEqual(['unread', 'unread-news']);
  });

  it("goes from a queue's consumer to its connection, and says when that has closed", async () => {
    const connection = await shop().consumeAmqp('stock-keeper', 'stock-updates');
    await go(`#/amqp-queue/${encodeURIComponent('%2F/stock-updates')}`);
    await see(/\d+ unacknowledged · prefetch/);
    await page()
      .getByRole('link', { name: /^stock-keeper \(127/ })
      .click();
    await see(/^amqplib /);
    await connection.close();
    await see('This connection has closed');
  });

  it('closes a connection', async () => {
    const connection = await shop().consumeAmqp('label-printer', 'shipping-labels');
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
    await page().getByLabel('Channel or pattern').fill('now');
    await press('Watch');
    const { live } = server().broker;
    await page().getByText('Waiting for messages…').waitFor();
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
    const json = {
      node: 'a',
      members: [{ id: 'node-a', host: 'h', role: 'owner', epoch: 1, lag: 0 }],
    };
    await page().route('**/api/v1/*', (route) =>
      route.fulfill(
        route.request().url().endsWith('/cluster')
          ? { json }
          : { status: 503, json: { message: 'No leader.' } },
      ),
    );
    await go('#/cluster');
    await page().reload();
    await see('No leader.');
    await expectRows(['node-a']);
    await page().unrouteAll({ behavior: 'ignoreErrors' });
    await page().reload();
  });
});
