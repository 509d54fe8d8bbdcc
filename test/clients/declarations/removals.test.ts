import { describe, expect, it } from 'vitest';
import { settle, startSite } from './edits.ts';
import { amqp, useSite } from './rig.ts';

describe('one apply --prune', () => {
  it('removes subjects that refer to each other, whatever the order of their names', async () => {
    const site = await startSite();
    const user = (name: string) => ({
      name,
      schema: JSON.stringify({ type: 'record', name, fields: [{ name: 'part', type: 'Part' }] }),
      references: [{ name: 'Part', subject: 'part' }],
    });
    const part = { name: 'part', schema: '{"type":"fixed","name":"Part","size":4}' };
    await settle(site, { connectors: { kafka: { subjects: [part, user('assembly'), user('whole')] } } });
    expect(await settle(site, {}, '--prune')).toContain('3 removed');
  });

  it('turns a Service Bus queue into a topic and back, and nothing less does', async () => {
    const site = await startSite();
    const queue = { connectors: { serviceBus: { queues: ['orders'] } } };
    const subscriptions = [{ topic: 'orders', name: 'all' }];
    const topic = { connectors: { serviceBus: { topics: ['orders'], subscriptions } } };
    await settle(site, queue);
    for (const [file, kind] of [
      [topic, 'queue'],
      [queue, 'topic'],
    ] as const) {
      expect(await site.cli('send', 'servicebus.orders', 'work')).toMatchObject({ code: 0 });
      expect(await site.apply('shop.yaml', file)).toMatchObject({
        code: 1,
        error: expect.stringContaining('--prune'),
      });
      expect((await site.plan('shop.yaml', file, '--prune')).out).toContain(
        `remove Service Bus ${kind} 'orders', which deletes 1 message`,
      );
      await settle(site, file, '--prune');
      expect([await site.ids(`servicebus-${kind}`), await site.problems()]).toEqual([[], []]);
    }
  });
});

it('keeps the pause of a queue that it replaces', async () => {
  const site = useSite();
  await site.start();
  const file = (limit: number) =>
    site.write('shop.json', amqp({ queues: [{ name: 'jobs', arguments: { 'x-max-length': limit } }] }));
  await site.cli('apply', file(10));
  await site.cli('pause', 'amqp.default.jobs');
  expect((await site.cli('apply', '--prune', file(11))).out).toContain('1 replaced');
  expect(await site.get('resources/amqp-queue/%252F%2Fjobs')).toHaveProperty('stats.pausedAt');
});
