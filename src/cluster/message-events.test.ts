import { expect, it, onTestFinished } from 'vitest';
import { Journeys } from '../../test/support/console/journeys.ts';
import { MemoryCluster } from '../../test/support/cluster/memory-cluster.ts';
import { message, named } from '../../test/support/core/peer-brokers.ts';
import { MessageEvents } from '../core/ports/observer.ts';

it("carries what events need from a node without partitions to the queue's leader", async () => {
  const events = new MessageEvents();
  const journeys = new Journeys(events);
  const cluster = new MemoryCluster({ partitions: 2, events });
  onTestFinished(() => cluster.stop());
  await cluster.join();
  const { broker } = await cluster.join('gateway');
  const channel = named('q');
  await broker.change([{ do: 'create-queue', channel, settings: {} }]);
  const provenance = { source: named('topic'), parentId: 'parent' };
  await broker.send(
    [
      message('q', 'a', { id: 'a', provenance }),
      message('q', 'b', { id: 'b', provenance }),
      message('q', 'c', { id: 'c' }),
    ],
    { form: 'send' },
  );
  const dispatchMode = { kind: 'lease', leaseMs: 600_000 } as const;
  const tokens = await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode, consumer: 'worker' });
  await broker.settle({
    tokens,
    settlement: { kind: 'ack' },
    report: { event: 'dropped', dropReason: 'transformed', reason: 'unwanted' },
  });
  await broker.purge(channel, { ready: true, delayed: true, inFlight: true, client: 'operator' });
  expect(journeys.of('parent')).toMatchObject([
    { event: 'enqueued', messageId: 'a', source: 'topic' },
    { event: 'enqueued', messageId: 'b', source: 'topic' },
    { event: 'delivered', consumer: 'worker' },
    { event: 'dropped', reason: 'unwanted' },
    { event: 'purged', messageId: 'b', client: 'operator' },
  ]);
  expect(Object.fromEntries(events.drops)).toMatchObject({ transformed: 1, purged: 2 });
  expect(journeys.lines('c')).toEqual(['published q', 'enqueued q', 'purged q: the queue was purged']);
});
