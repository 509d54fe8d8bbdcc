import { afterEach, describe, expect, it, vi } from 'vitest';
import { AMQP_KINDS } from '../../bench/growth/amqp.ts';
import { AWS_KINDS } from '../../bench/growth/aws.ts';
import { Client, type Kind } from '../../bench/growth/client.ts';
import { NATIVE_KINDS } from '../../bench/growth/native.ts';
import { PUBSUB_KINDS } from '../../bench/growth/pubsub.ts';
import { Views } from '../../src/connectors/amqp/management/views/views.ts';
import { PolicySet } from '../../src/connectors/amqp/topology/policy-set.ts';
import { Catalog } from '../../src/connectors/gcp/registry/catalog.ts';
import { TopicSubscriptions } from '../../src/connectors/gcp/registry/topic-subscriptions.ts';
import { channelName } from '../../src/core/channel-name.ts';
import { AliasTable } from '../../src/core/queue/state/alias-table.ts';
import { RegistryStore } from '../../src/core/registry/registry-store.ts';
import { MemoryJournal } from '../../src/journal/memory/index.ts';
import { startServer } from '../support/broker/server.ts';

const KINDS = { ...AWS_KINDS, ...PUBSUB_KINDS, ...AMQP_KINDS, ...NATIVE_KINDS };

afterEach(() => void vi.restoreAllMocks());

/** Runs `test` against a new broker that has `size` resources of a kind. */
async function withResources(
  name: string,
  size: number,
  test: (kind: Kind, client: Client) => Promise<void>,
) {
  const kind = KINDS[name] as Kind;
  const config = { connectors: { amqp: { managementEnable: true, managementPort: 0 } } };
  const running = await startServer({
    connectors: ['aws', 'gcp', 'amqp'],
    journal: new MemoryJournal(),
    config,
  });
  const port = (listener: string): number => running.address(listener).port;
  const client = new Client({
    api: port('api'),
    aws: port('aws'),
    gcp: port('gcp'),
    amqp: port('amqp-management'),
  });
  try {
    // A scrape loads the connectors, which read the whole registry once.
    await (await fetch(`http://127.0.0.1:${port('api')}/metrics`)).text();
    await kind.prepare?.(client, size);
    await test(kind, client);
  } finally {
    client.close();
    await running.stop();
  }
}

describe('the work for many resources', { timeout: 60_000 }, () => {
  // Three pages of a hundred. Every entry that a list, scan or index yields passes through `get`.
  const SIZE = 210;

  it.each([
    'sqs-queues',
    'sns-topics',
    'sns-subscriptions',
    'pubsub-topics',
    'pubsub-subscriptions-of-many-topics',
    'pubsub-snapshots',
    'pubsub-schemas',
  ])('reads a bounded number of registry entries for each of the %s', (name) =>
    withResources(name, SIZE, async (kind, client) => {
      const reads = vi.spyOn(RegistryStore.prototype, 'get');
      const lists = vi.spyOn(RegistryStore.prototype, 'list');
      await kind.create(client, SIZE);
      expect(reads.mock.calls.length).toBeLessThan(20 * SIZE);
      reads.mockClear();
      await kind.list?.(client, SIZE);
      // SNS subscriptions are listed in two ways.
      expect(reads.mock.calls.length).toBeLessThan((name === 'sns-subscriptions' ? 2.2 : 1.2) * SIZE);
      reads.mockClear();
      await kind.delete?.(client, SIZE);
      expect(reads.mock.calls.length).toBeLessThan(40 * SIZE);
      expect(lists).not.toHaveBeenCalled();
    }),
  );

  it('adds a Pub/Sub subscription without visiting the others of its topic', () =>
    withResources('pubsub-subscriptions-of-one-topic', SIZE, async (kind, client) => {
      const visits = vi.spyOn(Catalog.prototype, 'subscriptionsOf');
      const additions = vi.spyOn(TopicSubscriptions.prototype, 'add');
      await kind.create(client, SIZE);
      await kind.delete?.(client, SIZE);
      expect(visits).not.toHaveBeenCalled();
      expect(additions).toHaveBeenCalledTimes(SIZE);
    }));

  it('builds the view of an AMQP queue only for its own page', () =>
    withResources('amqp-queues', SIZE, async (kind, client) => {
      await kind.create(client, SIZE);
      const views = vi.spyOn(Views.prototype, 'queue');
      await kind.list?.(client, SIZE);
      expect(views).toHaveBeenCalledTimes(SIZE);
    }));

  it('does not resolve the exchanges again that a new policy does not match', () =>
    withResources('amqp-policies', 20, async (kind, client) => {
      const resolved = vi.spyOn(PolicySet.prototype, 'ofExchange');
      await kind.create(client, 20);
      expect(resolved).not.toHaveBeenCalled();
    }));

  it('creates, uses and deletes an alias without listing the others', () =>
    withResources('aliases', 20, async (kind, client) => {
      const lists = vi.spyOn(AliasTable.prototype, 'list');
      await kind.create(client, 20);
      await kind.use?.(client, 20);
      await kind.delete?.(client, 20);
      expect(lists.mock.calls.length).toBeGreaterThanOrEqual(60);
      expect(lists.mock.calls.flat()).not.toContain(undefined);
    }));
});

it('keeps the fan-out targets and the longest retention right when subscriptions leave', () => {
  const topic = new TopicSubscriptions();
  for (const [id, retentionMs] of [
    ['a', 5],
    ['b', 9],
    ['c', 9],
    ['d', 1],
  ] as const)
    topic.add(id, retentionMs, { queue: channelName(id) });
  topic.remove('b', 9);
  expect(topic.longestRetentionMs).toBe(9);
  topic.remove('d', 1);
  topic.remove('c', 9);
  expect(topic.longestRetentionMs).toBe(5);
  expect(topic.targets).toEqual([{ queue: 'a' }]);
});
