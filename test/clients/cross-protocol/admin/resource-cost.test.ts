import { beforeAll, describe, expect, it, vi } from 'vitest';
import { ResourceView } from '../../../../src/ops/resources/view.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { useServer } from '../../../support/broker/server.ts';

const OTHERS = 100;

/** One resource of each kind, all attached to the same topics and exchange. */
const definitions = (name: string): [string, Record<string, unknown>][] => [
  ['sqs-queue', { name }],
  ['sns-subscription', { topic: 'shared', queue: name }],
  ['pubsub-subscription', { name, topic: 'shared' }],
  ['amqp-queue', { name, arguments: { 'x-dead-letter-exchange': 'other' } }],
  ['amqp-binding', { source: 'shared', destination: name, routingKey: name }],
  ['alias', { alias: `${name}-alias`, channel: `sqs.${name}` }],
];
const topics = (name: string): [string, Record<string, unknown>][] => [
  ['sns-topic', { name }],
  ['pubsub-topic', { name }],
  ['amqp-exchange', { name, type: 'topic' }],
];

describe(`a resource among ${OTHERS} others of each kind`, () => {
  const server = useServer({ alone: true, config: { store: { engine: 'memory' } } });

  beforeAll(async () => {
    const api = new AdminApi(server());
    const all = Array.from({ length: OTHERS }, (_, i) => definitions(`old-${i}`)).flat();
    for (const [kind, definition] of [...topics('shared'), ...all]) await api.create(kind, definition);
  });

  it.each([...definitions('new'), ...topics('new')])(
    'is created without reading them: %s',
    async (kind, definition) => {
      // Adding a resource to the graph asks for the description of its kind.
      const reads = vi.spyOn(ResourceView.prototype, 'descriptionOf');
      const created = await new AdminApi(server()).create(kind, definition);
      expect(created).toMatchObject({ kind, related: expect.any(Array) as unknown });
      expect(reads.mock.calls.length).toBeLessThan(OTHERS);
    },
  );

  it('still shows what referred to it before it existed', async () => {
    const created = await new AdminApi(server()).create('amqp-exchange', { name: 'other', type: 'fanout' });
    expect(created['relatedTotal']).toBe(OTHERS + 1);
  });
});
