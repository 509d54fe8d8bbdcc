import { expect, it } from 'vitest';
import type { Json } from '../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../support/broker/server.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';

const server = useServer({ connectors: ['aws', 'mqtt'], alone: true });

it("leaves the broker's own state out of totals, metrics, history and lists", async () => {
  const api = new AdminApi(server());
  const scrape = async () => (await fetch(`${urlOf(server(), 'api')}/metrics`)).text();
  await api.create('mqtt-retained', { name: 'lamp', payload: 'on' });
  await api.create('sns-topic', { name: 'news.fifo', attributes: { FifoTopic: 'true' } });
  await api.call('POST', 'resources/sns-topic/news.fifo/publish', {
    body: 'x',
    groupId: 'g',
    deduplicationId: 'd',
  });
  // A misspelt name makes a stray queue, whose messages are a user's.
  await api.send('sns.nwes.fifo');
  const sentAt = Date.now();

  expect(await api.call('GET', 'overview')).toMatchObject({
    queues: 1,
    messages: { ready: 1 },
    sinceStart: { sent: 1 },
  });
  for (const list of ['queues', 'channels'])
    expect(await api.call('GET', list)).toMatchObject({ [list]: [{ channel: 'sns.nwes.fifo' }] });
  expect(await scrape()).not.toMatch(/~state|queue="sns.news/);
  await expect
    .poll(
      async () =>
        (await api.call<Json<'History'>>('GET', 'history')).points.find(({ at }) => at > sentAt)?.ready,
    )
    .toBe(1);
  await api.call('DELETE', 'resources/sns-topic/news.fifo');
  expect(await scrape()).toContain('polymq_message_events_total{event="sent"} 1\n');
});
