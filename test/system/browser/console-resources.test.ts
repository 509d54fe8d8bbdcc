import { describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { found, useConsole } from './console-fixture.ts';

describe.skipIf(found === undefined)('resources in the console', () => {
  const {
    page,
    shop,
    server,
    go,
    dialog,
    field,
    press,
    follow,
    see,
    heading,
    expectRows,
    stats,
    bodies,
    fill,
    confirm,
  } = useConsole();

  it('counts the two subscriptions of a topic', async () => {
    await go('#/topics?search=page-views');
    expect(await page().locator('td[data-title=Subscriptions]').innerText()).toBe('2');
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
    await shop().admin('resources/route', { name: 'astray', from: 'nowhere', to: 'elsewhere' });
    for (const [state, button] of [
      ['blocked', 'Pause'],
      ['paused', 'Resume'],
    ] as const) {
      await go('#/routing?kind=route');
      await see(state, page().getByRole('row', { name: 'astray' }));
      await follow('astray');
      await press(button);
      await confirm(button);
    }
    await page().getByRole('button', { name: 'Pause' }).waitFor();
  });

  it('creates a binding and an alias', async () => {
    await go('#/topics');
    await follow('warehouse');
    await press('Bind');
    await field('destination').fill('shipping-labels');
    await field('routingKey').fill('return.*');
    await confirm('Create');
    await heading('warehouse to shipping-labels with return.*');
    await see('return.*');
    await go('#/routing?kind=alias');
    await press('Create');
    await field('alias').fill('pictures');
    await field('channel').fill('thumbnails');
    await confirm('Create');
    expect(server().broker.baseOf(channelName('pictures'))).toBe('thumbnails');
  });

  it('subscribes to a Pub/Sub topic, and removes the dead-letter policy again', async () => {
    const policy = page().getByText('deadLetterPolicy.deadLetterTopic', { exact: true });
    await shop().admin('resources/pubsub-topic', { name: 'rejected' });
    await shop().admin('resources/pubsub-topic', { name: 'sign-ups' });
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

  it('sorts, pages and searches among all of 2,000 queues', async () => {
    const names = Array.from({ length: 2000 }, (_, n) => `bulk-${String(n).padStart(4, '0')}`);
    await server().broker.change(names.map((name) => ({ do: 'create-queue', channel: channelName(name) })));
    await fill('bulk-1999', ['the only message']);
    await shop().admin('resources/sqs-queue', { name: 'orders' });
    await go('#/queues?search=bulk-', 'td');
    await press('Next');
    await expectRows(names.slice(50, 100));
    await follow('Ready');
    await page().locator('tbody tr:first-child', { hasText: 'bulk-1999' }).waitFor();
    await page().getByLabel('Search by name').fill('orders');
    await expectRows(['orders']);
    expect(page().url()).toContain('#/queues?search=orders&sort=ready&order=desc');
    await go('#/topology', '.node');
    await see('Showing 2,000 of');
    expect(await page().locator('.node').count()).toBeLessThanOrEqual(60);
    await page().locator('.node:has(.pile)').first().click();
    await page()
      .getByRole('link', { name: /^All .* resources/ })
      .waitFor();
  });
});
