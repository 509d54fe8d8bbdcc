import { describe, expect, it } from 'vitest';
import { deleteAbandonedLogs } from '../../../src/connectors/gcp/publisher/abandoned-logs.ts';
import { topicChannel } from '../../../src/connectors/gcp/names/resource-names.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { topicName, World } from './fixture.ts';
import { ticks } from './stream.ts';

const DAY = 24 * 3600 * 1000;
const channel = topicChannel('top');

async function withMessage(): Promise<World> {
  const world = await new World().open();
  await world.topic('top');
  await world.subscription('sub', 'top');
  await world.publish('top', 'a');
  return world;
}

const deleteTopic = (world: World) => world.call('deleteTopic', { topic: topicName('top') });

async function logsAfter(world: World, days: number): Promise<readonly string[]> {
  world.clock.advance(days * DAY);
  await ticks();
  await deleteAbandonedLogs(world.services);
  return world.broker.logs('');
}

describe("a deleted topic's log", () => {
  it('is deleted with the topic if it is empty', async () => {
    const world = await new World().open();
    await world.topic('top');
    await deleteTopic(world);
    expect(world.broker.logs('')).toEqual([]);
  });

  it('is deleted at once, and its subscriptions keep their backlog', async () => {
    const world = await withMessage();
    await deleteTopic(world);
    expect(world.broker.logs('')).toEqual([]);
    await world.restart();
    expect(await world.drain('sub')).toEqual(['a']);
  });

  it('stays while it has a reader or an alias', async () => {
    const world = await withMessage();
    const reader = world.broker.subscribe({ channel, start: { from: 'new' } });
    await deleteTopic(world);
    expect(await logsAfter(world, 8)).toEqual([channel]);
    reader.close();
    await world.broker.change([{ do: 'set-alias', alias: channelName('other'), channel }]);
    expect(await logsAfter(world, 1)).toEqual([channel]);
    await world.broker.change([{ do: 'remove-alias', alias: channelName('other') }]);
    expect(await logsAfter(world, 0)).toEqual([]);
  });

  it('stays if the topic is created again during the clean-up', async () => {
    const world = await withMessage();
    const reader = world.broker.subscribe({ channel, start: { from: 'new' } });
    await deleteTopic(world);
    reader.close();
    world.clock.advance(8 * DAY);
    await ticks();
    await Promise.all([deleteAbandonedLogs(world.services), world.topic('top')]);
    await world.publish('top', 'b');
    expect(world.broker.logStats(channel)?.events).toBe(1);
  });

  it('is not confused with a log that another protocol created', async () => {
    const world = await new World().open();
    await world.broker.change([{ do: 'create-log', channel }]);
    expect(await logsAfter(world, 8)).toEqual([channel]);
  });
});
