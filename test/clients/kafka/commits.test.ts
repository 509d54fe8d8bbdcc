import { expect, it } from 'vitest';
import { OFFSETS_KIND } from '../../../src/connectors/kafka/groups/offsets.ts';
import { useServer } from '../../support/broker/server.ts';
import { autoCreate, wireOf } from './kafka-server.ts';

const server = useServer({ connectors: ['kafka'], alone: true });

it('stores the asynchronous commits of a connection together, and the last one counts', async () => {
  const wire = await wireOf(server());
  await autoCreate(wire, 'orders');
  wire.socket.cork();
  const commits = Array.from({ length: 200 }, (_, i) =>
    wire.call('OffsetCommit', 8, {
      groupId: 'billing',
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 200 - i }] }],
    }),
  );
  wire.socket.uncork();
  const codes = (await Promise.all(commits)).map(({ topics }) => topics[0]?.partitions[0]?.errorCode);
  expect(new Set(codes)).toEqual(new Set([0]));
  const [entry] = server().broker.registry.list(OFFSETS_KIND);
  expect(entry?.value).toMatchObject({ offset: 1 });
  // Each write raises the entry's version.
  expect(entry?.version).toBeLessThan(50);
});
