import { pubSub, subscriptionOf } from '../../rig/clients/pubsub.js';
import type { Step } from '../script.js';
import type { World } from '../world/world.js';

const snapshotOf = (name: string): string => subscriptionOf(name).replace('/subscriptions/', '/snapshots/');

export async function deleteSnapshot(world: World, name: string): Promise<void> {
  const { subscriber } = await world.connect(pubSub);
  await subscriber.deleteSnapshot({ snapshot: snapshotOf(name) }).catch((error: unknown) => {
    if (!String(error).includes('NOT_FOUND')) throw error;
  });
}

export async function createSnapshot(world: World, { name }: Step<'snapshot'>): Promise<void> {
  const { subscriber } = await world.connect(pubSub);
  await subscriber.createSnapshot({ name: snapshotOf(name), subscription: subscriptionOf(name) });
}

export async function seekSubscription(world: World, { name, to }: Step<'seek'>): Promise<void> {
  const { subscriber } = await world.connect(pubSub);
  const time = { seconds: to === 'start' ? 1 : Math.ceil(world.broker.now() / 1000) + 60 };
  await subscriber.seek({
    subscription: subscriptionOf(name),
    ...(to === 'snapshot' ? { snapshot: snapshotOf(name) } : { time }),
  });
}
