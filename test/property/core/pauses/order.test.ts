/* A pause changes neither the order of deliveries nor who gets them. */
import { expect, it, vi } from 'vitest';
import type { Delivery } from '../../../../src/core/queue-types.ts';
import { BODY_BYTES, DEAD, GROUP_KEY, idsOf, LEASE, QUEUE, World } from './world.ts';

const connection = { id: 'one' } as NonNullable<Parameters<World['consume']>[0]['connection']>;

it('keeps the turn of a message that does not fit into an answer', async () => {
  const ordering = { lowest: 4, normal: 4, highest: 5, priorityTurns: 2 };
  const world = await new World().open({ ordering });
  await world.send(['high-1'], { priority: 5 });
  await world.send(['normal'], { priority: 4 });
  await world.send(['high-2'], { priority: 5 });
  const request = { channel: QUEUE, max: 9, maxBytes: 3 * BODY_BYTES, waitMs: 0, dispatchMode: LEASE };
  for (let i = 0; i < 3; i++) world.delivered.push(...(await world.broker.receive(request)));
  expect(idsOf(world.delivered)).toEqual(['high-1', 'high-2', 'normal']);
});

it('gives nothing to a consumer of lower priority while bodies are read for one of higher priority', async () => {
  const world = await new World({ peekBytesMax: 0 }).open({});
  const low: Delivery[] = [];
  world.consume({ credit: 9, priority: 1 });
  world.consume({ credit: 9, onDeliveries: (deliveries) => low.push(...deliveries) });
  const read = world.journal.read.bind(world.journal);
  world.journal.read = (...range) => world.resumed.then(() => read(...range));
  for (const id of ['first', 'second']) await world.send([id]);
  world.resume();
  await world.quiet();
  expect([idsOf(world.delivered), low]).toEqual([['first', 'second'], []]);
});

it.each([
  ['its own connection', connection, []],
  ['no other connection', undefined, ['second']],
])("lets a consumer's full window hold back lower priorities on %s", async (_, other, expected) => {
  const world = await new World().open({});
  const low: Delivery[] = [];
  world.consume({ credit: 9, creditBytes: 1, pendingCredit: () => 0, priority: 1, connection });
  world.consume({ credit: 9, connection: other, onDeliveries: (deliveries) => low.push(...deliveries) });
  await world.send(['first', 'second']);
  expect(idsOf(low)).toEqual(expected);
});

it('keeps the order of the dead letters of several groups, when only the first is on disk', async () => {
  const deadLetter = { target: { route: 'target:' }, reasons: ['rejected'] } as const;
  const world = await new World().open({ groupKey: GROUP_KEY, deadLetter });
  const ids = Array.from({ length: 100 }, (_, i) => `m${i}`);
  const tokens = await world.hold(ids);
  world.target = DEAD;
  vi.spyOn(world.journal, 'peek').mockReturnValueOnce(undefined);
  await world.broker.settle({ tokens, settlement: { kind: 'reject' }, durable: true });
  expect(idsOf(await world.broker.peek(DEAD, 100))).toEqual(ids);
});
