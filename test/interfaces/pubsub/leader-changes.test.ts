import { describe, expect, it } from 'vitest';
import { Expiration } from '../../../src/connectors/gcp/subscriber/expiration.ts';
import { Subscriptions } from '../../../src/connectors/gcp/subscriber/subscriptions.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../../src/core/ports/placement.ts';
import { World } from './fixture.ts';
import { Stream, ticks } from './stream.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

const placed = (isHere: () => boolean): Placement => ({
  ...LOCAL_PLACEMENT,
  isPartitioned: true,
  isHere,
  owns: isHere,
});

async function worldWithSubscription(): Promise<World> {
  const world = await new World().open();
  await world.topic('orders');
  const day = { seconds: 86_400n };
  await world.subscription('work', 'orders', {
    expirationPolicy: { ttl: day },
    messageRetentionDuration: day,
  });
  return world;
}

function joined(services: ConstructorParameters<typeof Expiration>[0]): Expiration {
  const expiration = new Expiration(services);
  expiration.join();
  return expiration;
}

/** Another node of the same cluster, which has not served any call. */
function otherNode({ services }: World, isHere: boolean): Expiration {
  return joined({
    ...services,
    subscriptions: new Subscriptions(services),
    placement: placed(() => isHere),
  });
}

describe('a subscription of a partition that moves', () => {
  const exists = (world: World): boolean => world.services.catalog.subscription('work') !== undefined;

  it('is expired only by its leader', async () => {
    const world = await worldWithSubscription();
    world.clock.advance(2 * DAY_MS);
    await otherNode(world, false).sweep();
    expect(exists(world)).toBe(true);
    await otherNode(world, true).sweep();
    expect(exists(world)).toBe(false);
  });

  it.each([
    ['after a long rest', DAY_MS - MINUTE_MS],
    ['too soon to be written down', 50 * MINUTE_MS],
  ])('lives for its whole time after a use on the previous leader, %s', async (_, restMs) => {
    const world = await worldWithSubscription();
    joined({ ...world.services, placement: placed(() => true) });
    world.clock.advance(restMs);
    await world.pull('work');
    await ticks();
    const next = otherNode(world, true);
    for (const ms of [2 * MINUTE_MS, DAY_MS - 3 * MINUTE_MS]) {
      world.clock.advance(ms);
      await next.sweep();
      expect(exists(world)).toBe(true);
    }
    world.clock.advance(HOUR_MS);
    await next.sweep();
    expect(exists(world)).toBe(false);
  });

  it('has its last use in its own partition', async () => {
    const world = await worldWithSubscription();
    const { broker } = world.services;
    const store = (await new World().open()).services.broker;
    const state = { keyedPartitions: () => [1], storeOf: () => store };
    const placement = { ...placed(() => true), progressStore: () => store, state } as unknown as Placement;
    const records = () => [broker, store].map(({ registry }) => registry.count('gcp.activity'));
    joined({ ...world.services, placement });
    world.clock.advance(DAY_MS - MINUTE_MS);
    await world.pull('work');
    await expect.poll(records).toEqual([0, 1]);
    const next = joined({
      ...world.services,
      subscriptions: new Subscriptions(world.services),
      placement,
    });
    for (const isKept of [true, false, false]) {
      world.clock.advance(DAY_MS - MINUTE_MS);
      await next.sweep();
      expect(exists(world)).toBe(isKept);
    }
    expect(records()).toEqual([0, 0]);
  });

  it('is dropped by the node that it left, and its streams are told to reconnect', async () => {
    const world = await worldWithSubscription();
    const { subscriptions } = world.services;
    const stream = new Stream(world, 'work');
    await world.publish('orders', 'a');
    await ticks();
    subscriptions.placed(placed(() => true));
    expect([subscriptions.heldCount, stream.failure]).toEqual([1, undefined]);
    subscriptions.placed(placed(() => false));
    expect([subscriptions.heldCount, subscriptions.streamCount]).toEqual([0, 0]);
    expect(stream.failure).toMatchObject({ code: 14 });
  });
});
