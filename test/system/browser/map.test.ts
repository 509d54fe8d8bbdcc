/* The map and the list of dead letters show what the broker routes, and say when something is gone. */
import { describe, expect, it } from 'vitest';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { found, PATIENCE, useConsole } from './console-fixture.ts';

describe.skipIf(found === undefined)('the map in the console', () => {
  const { server, page, go, see, follow } = useConsole();
  const api = (): AdminApi => new AdminApi(server());
  const names = () =>
    expect.poll(async () => (await page().locator('.node .name').allTextContents()).sort(), PATIENCE);

  it('gives each queue behind a shared dead-letter exchange its own source', async () => {
    await api().create('amqp-exchange', { name: 'shared-dlx', type: 'direct' });
    for (const name of ['pack', 'post']) {
      await api().create('amqp-queue', { name: `${name}.dead` });
      await api().create('amqp-binding', {
        source: 'shared-dlx',
        destination: `${name}.dead`,
        routingKey: name,
      });
      await api().create('amqp-queue', {
        name,
        arguments: { 'x-dead-letter-exchange': 'shared-dlx', 'x-dead-letter-routing-key': name },
      });
    }
    await go('#/topology?focus=amqp-queue:%252F/pack', '.node');
    await names().toEqual(['pack', 'pack.dead', 'shared-dlx']);
    await go('#/dead-letters', 'td');
    const sources = page().locator('tr', { hasText: 'pack.dead' }).locator('td[data-title="Sources"]');
    expect((await sources.innerText()).trim()).toBe('pack');

    await api().call('DELETE', 'resources/amqp-queue/%252F%2Fpost%252Edead');
    await see(/post: Its dead letters have no queue to go to/);
  });

  it('marks a link that carries nothing, and no longer draws a focused queue that is deleted', async () => {
    for (const name of ['from', 'to']) await api().create('sqs-queue', { name });
    await api().create('route', { name: 'idle', from: 'sqs.from', to: 'sqs.to', paused: true });
    await go('#/topology?focus=sqs-queue:to', '.node');
    await see('paused', page().locator('.edge.inactive text'));
    await api().call('DELETE', 'resources/route/idle');
    await api().call('DELETE', 'resources/sqs-queue/to');
    await see('This resource does not exist');
    await names().toEqual([]);
  });

  it('tells apart the queues of two virtual hosts', async () => {
    for (const vhost of ['/', 'eu']) await api().create('amqp-queue', { name: 'namesake', vhost });
    await go('#/topology?search=namesake', '.node');
    await names().toEqual(['namesake', 'namesake eu']);
    await follow('List');
    await see('namesake eu', page().locator('td.main'));
  });

  it('opens with text that can be read', async () => {
    await go('#/topology', '.node');
    const heightOfText = async () => (await page().locator('.node .name').first().boundingBox())?.height;
    await expect.poll(heightOfText, PATIENCE).toBeGreaterThanOrEqual(13);
  });
});
