import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import type { RunningBroker } from '../../../src/app/start.ts';

const folder = temporaryFolder();
const start = () => startServer({ connectors: ['gcp'], folder: folder.path, alone: true });
let server: RunningBroker;
beforeAll(async () => void (server = await start()));
afterAll(() => server.stop().finally(() => folder.remove()));

async function call(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const url = `http://127.0.0.1:${server.address('gcp').port}/v1/projects/p/${path}`;
  const response = await fetch(url, { method, body: body === undefined ? null : JSON.stringify(body) });
  const json = (await response.json()) as { error?: { message: string } };
  if (json.error !== undefined) throw new Error(json.error.message);
  return json;
}

let names = 0;
const deadLetterPolicy = { deadLetterTopic: 'projects/p/topics/dead', maxDeliveryAttempts: 5 };
const update = (id: string, updateMask: string, subscription = {}) =>
  call('PATCH', `subscriptions/${id}`, { subscription, updateMask });

/** Creates a topic and a subscription to it, and returns the id that both have. */
async function subscribed(more: object = {}): Promise<string> {
  const id = `name-${++names}`;
  if (names === 1) await call('PUT', 'topics/dead', {});
  await call('PUT', `topics/${id}`, {});
  await call('PUT', `subscriptions/${id}`, { topic: `projects/p/topics/${id}`, ...more });
  return id;
}

describe('an update whose mask names nested fields', () => {
  it.each([
    'deadLetterPolicy.deadLetterTopic,deadLetterPolicy.maxDeliveryAttempts',
    'deadLetterPolicy.deadLetterTopic',
  ])('removes the dead-letter policy with its topic: %s', async (mask) => {
    expect(await update(await subscribed({ deadLetterPolicy }), mask)).not.toHaveProperty('deadLetterPolicy');
  });

  it('gives the other fields their defaults, and keeps their messages', async () => {
    const id = await subscribed({
      deadLetterPolicy: { ...deadLetterPolicy, maxDeliveryAttempts: 9 },
      retryPolicy: { minimumBackoff: '1s', maximumBackoff: '20s' },
    });
    const mask = 'deadLetterPolicy.maxDeliveryAttempts,retryPolicy.minimumBackoff,expirationPolicy.ttl';
    const after = await update(id, mask);
    expect([after['deadLetterPolicy'], after['retryPolicy'], after['expirationPolicy']]).toEqual([
      deadLetterPolicy,
      { minimumBackoff: '10s', maximumBackoff: '20s' },
      {},
    ]);
  });

  it('refuses a number of attempts without a dead-letter topic', async () => {
    const patch = { deadLetterPolicy: { maxDeliveryAttempts: 7 } };
    await expect(update(await subscribed(), 'deadLetterPolicy.maxDeliveryAttempts', patch)).rejects.toThrow(
      'must name a dead_letter_topic',
    );
  });

  it("removes a topic's schema settings with their schema", async () => {
    await call('POST', 'schemas?schemaId=text', { type: 'AVRO', definition: '"string"' });
    await call('PUT', 'topics/typed', {
      schemaSettings: { schema: 'projects/p/schemas/text', encoding: 'JSON' },
    });
    const patch = { topic: {}, updateMask: 'schemaSettings.schema,schemaSettings.encoding' };
    expect(await call('PATCH', 'topics/typed', patch)).not.toHaveProperty('schemaSettings');
  });
});

it('counts delivery attempts from when a subscription has a dead-letter topic, also after a restart', async () => {
  const id = await subscribed();
  await call('POST', `topics/${id}:publish`, { messages: [{ data: 'am9i' }] });
  async function fail(times: number): Promise<unknown[]> {
    const attempts = [];
    while (attempts.length < times) {
      const pulled = await call('POST', `subscriptions/${id}:pull`, {
        maxMessages: 1,
        returnImmediately: true,
      });
      const [one] = (pulled['receivedMessages'] ?? []) as { ackId: string; deliveryAttempt?: number }[];
      if (one === undefined) break;
      attempts.push(one.deliveryAttempt);
      await call('POST', `subscriptions/${id}:modifyAckDeadline`, {
        ackIds: [one.ackId],
        ackDeadlineSeconds: 0,
      });
    }
    return attempts;
  }
  expect(await fail(6)).toHaveLength(6);
  await update(id, 'deadLetterPolicy', { deadLetterPolicy });
  expect(await fail(2)).toEqual([1, 2]);
  await update(id, 'labels', { labels: { team: 'billing' } });
  await server.stop();
  server = await start();
  expect(await fail(9)).toEqual([3, 4, 5]);
});

it("shows a snapshot's topic as deleted, even beside a new one of the same name", async () => {
  const id = await subscribed();
  await call('PUT', 'snapshots/before', { subscription: `projects/p/subscriptions/${id}` });
  await call('DELETE', `topics/${id}`);
  await call('PUT', `topics/${id}`, {});
  const shown = [
    await call('GET', 'snapshots/before'),
    await call('PATCH', 'snapshots/before', { snapshot: {}, updateMask: 'labels' }),
    ...((await call('GET', 'snapshots'))['snapshots'] as object[]),
  ];
  expect(shown).toMatchObject(Array(3).fill({ topic: '_deleted-topic_' }));
});
