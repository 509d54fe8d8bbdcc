import { describe, expect, it, onTestFinished } from 'vitest';
import { Cleanup } from '../../../src/connectors/gcp/cleanup.ts';
import { dropAckedMessages } from '../../../src/connectors/gcp/publisher/acked-messages.ts';
import { topicChannel } from '../../../src/connectors/gcp/names/resource-names.ts';
import type { Placement } from '../../../src/core/ports/placement.ts';
import { snapshotName, World } from './fixture.ts';
import { ticks } from './stream.ts';

const MINUTE = 60_000;

async function open(keepAcked = false): Promise<World> {
  const world = await new World({ keepAcked }).open();
  await world.topic('top');
  return world;
}

/** One message a second, so that each has a time of its own. */
async function publish(world: World, ...texts: string[]): Promise<void> {
  for (const text of texts) {
    await world.publish('top', text);
    world.clock.advance(1000);
  }
}

async function logged(world: World, topic = 'top'): Promise<string[]> {
  const events = await world.broker.readLog({ channel: topicChannel(topic), fromSequence: 1, max: 100 });
  return events.map(({ message }) => Buffer.from(message.body).toString());
}

async function loggedAfter(world: World, minutes: number, topic = 'top'): Promise<string[]> {
  world.clock.advance(minutes * MINUTE);
  await dropAckedMessages(world.services);
  return logged(world, topic);
}

describe("acknowledged messages in a topic's log", () => {
  it.each([
    [true, ['a']],
    [false, []],
  ])('with keepAcked %s, the periodic clean-up leaves %j', async (keepAcked, left) => {
    const world = await open(keepAcked);
    await world.subscription('sub', 'top');
    await publish(world, 'a');
    await world.drain('sub');
    const cleanup = new Cleanup(world.services);
    onTestFinished(() => cleanup.stop());
    cleanup.start();
    world.clock.advance(MINUTE);
    await ticks();
    await world.restart();
    expect(await logged(world)).toEqual(left);
  });

  it('stay for a minute, even without a subscription', async () => {
    const world = await open();
    await publish(world, 'a');
    expect(await loggedAfter(world, 0.5)).toEqual(['a']);
    expect(await loggedAfter(world, 0.5)).toEqual([]);
  });

  it.each([
    ['waiting', {}, 'nack'],
    ['waiting behind an ordering key', { enableMessageOrdering: true }, 'nack'],
    ['backing off', { retryPolicy: { minimumBackoff: { seconds: 600n } } }, 'nack'],
    ['leased', {}, 'extend'],
  ])(
    'stay from the oldest that any subscription has %s, for a later snapshot',
    async (_, settings, action) => {
      const world = await open();
      await world.subscription('quick', 'top');
      await world.subscription('slow', 'top', settings);
      await publish(world, 'a@1', 'b@2', 'c@3');
      await world.drain('quick');
      const pulled = await world.pull('slow');
      const held = pulled.filter(({ data }) => data === 'b');
      await world.ack('slow', ...pulled.filter(({ data }) => data !== 'b'));
      await world.modify('slow', action === 'nack' ? 0 : 600, ...held);
      expect(await loggedAfter(world, 2)).toEqual(['b', 'c']);

      await world.snapshot('snap', 'slow');
      await world.seek('quick', 'snap');
      expect(await world.drain('quick')).toEqual(['b']);
    },
  );

  it('stay while a snapshot exists', async () => {
    const world = await open();
    await world.subscription('sub', 'top');
    await publish(world, 'a');
    await world.snapshot('snap', 'sub');
    await publish(world, 'b');
    await world.drain('sub');
    expect(await loggedAfter(world, 60)).toEqual(['a', 'b']);
    await world.call('deleteSnapshot', { snapshot: snapshotName('snap') });
    expect(await loggedAfter(world, 0)).toEqual([]);
  });

  it('stay while a snapshot is being created', async () => {
    const world = await open();
    await world.subscription('sub', 'top');
    await publish(world, 'a');
    world.clock.advance(2 * MINUTE);
    const [pulled] = await world.pull('sub');
    world.faults.holdCommits = true;
    const created = world.snapshot('snap', 'sub');
    await ticks();
    await world.ack('sub', pulled!);
    await dropAckedMessages(world.services);
    world.faults.holdCommits = false;
    await Promise.all([created, world.publish('top', 'b')]);
    await world.seek('sub', 'snap');
    expect(await world.drain('sub')).toEqual(['a', 'b']);
  });

  const tenMinutes = { messageRetentionDuration: { seconds: 600n } };
  it.each([
    ['the topic', tenMinutes, {}],
    ['a subscription', {}, { ...tenMinutes, retainAckedMessages: true }],
  ])('stay for as long as %s retains them', async (_, ofTopic, ofSubscription) => {
    const world = await open();
    await world.topic('kept', ofTopic);
    await world.subscription('sub', 'kept', ofSubscription);
    await world.publish('kept', 'a');
    await world.drain('sub');
    expect(await loggedAfter(world, 9, 'kept')).toEqual(['a']);
    await world.seek('sub', 0);
    expect(await world.drain('sub')).toEqual(['a']);
    expect(await loggedAfter(world, 2, 'kept')).toEqual([]);
  });

  it("are left to the node that serves the topic's partition", async () => {
    const world = await open();
    await publish(world, 'a');
    world.clock.advance(2 * MINUTE);
    const placement = { isHere: () => false } as unknown as Placement;
    await dropAckedMessages({ ...world.services, placement });
    expect(await logged(world)).toEqual(['a']);
  });
});
