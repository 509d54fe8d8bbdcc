import { expect, it } from 'vitest';
import type { ChannelName } from '../../core/channel-name.ts';
import { MessageEvents } from '../../core/ports/observer.ts';
import { NodeRounds, type NodeRoundParts } from './node-rounds.ts';

function rig() {
  const events = new MessageEvents();
  const broker = {} as NodeRoundParts['broker'];
  const rounds = new NodeRounds({ events, broker, takeRefusals: () => [], resourceAlarm: () => undefined });
  let now = 0;
  return { events, sample: async () => (await rounds.run((now += 10_000))).findings };
}

const live = (name: string) => () =>
  ({ at: 0, resource: name as ChannelName, resourceKind: 'events', messageId: '' }) as const;

it("reports the drops that a node's restart can cause only when they have lasted", async () => {
  const { events, sample } = rig();
  const counts: number[] = [];
  for (let i = 0; i < 10; i++) {
    events.drop('not-stored', () => undefined);
    events.drop('delivery-failed', live('prices'));
    counts.push((await sample()).length);
  }
  expect(counts).toEqual([...Array<number>(9).fill(0), 2]);
});

it('shows a drop to the readers of its place, and one without a place to administrators', async () => {
  const { events, sample } = rig();
  events.drop('slow-subscriber', live('prices'));
  events.countDrops('undeliverable', 3);
  expect(await sample()).toMatchObject([
    { source: { kind: 'events', channel: 'prices' }, facts: { count: 1 } },
    { subject: 'broker', facts: { count: 3 } },
  ]);
});

it('follows a limited number of places', async () => {
  const { events, sample } = rig();
  for (let i = 0; i < 2_000; i++) events.drop('slow-subscriber', live(`prices-${i}`));
  expect(await sample()).toHaveLength(100);
});
