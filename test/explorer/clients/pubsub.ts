import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import type { Step } from '../script.ts';
import { bearerHeaders } from '../variations/start.ts';
import type { World } from '../world/world.ts';
import type { Client } from './client.ts';
import { decodeWithKey } from './messages.ts';
import { ALL, translate } from './translate.ts';

const pulling = translate({ protocol: pubSub, decode: decodeWithKey });
/** A stream ends only with its client, so that client is not shared. */
const streaming = translate({
  protocol: { connect: pubSub.connect },
  decode: decodeWithKey,
  consume: (client, name) => client.consume(name, { prefetch: ALL }),
});

/** A receiver that acknowledges an odd number of messages, and leaves none, uses StreamingPull. */
export const pubSubClient: Client = {
  ...pulling,
  async receive(world, receiving) {
    const { from, outcomes, count, isPartial } = receiving;
    if (isPartial || outcomes.join() !== 'ack' || count % 2 === 0 || world.model.setup.isCluster)
      return pulling.receive(world, receiving);
    await streaming.receive(world, receiving);
    await world.until('the end of the stream', async () => {
      const { stats } = await world.broker.api<{ stats: { consumers: number } }>(
        'GET',
        `/resources/pubsub-subscription/${from.name}`,
      );
      return stats.consumers === 0;
    });
  },
};

const snapshotOf = (name: string): string => subscriptionOf(name).replace('/subscriptions/', '/snapshots/');

const callOptions = ({ broker }: World) => ({ otherArgs: { headers: bearerHeaders(broker.login) } });

export async function deleteSnapshot(world: World, name: string): Promise<void> {
  const { subscriber } = await world.connect(pubSub);
  await subscriber
    .deleteSnapshot({ snapshot: snapshotOf(name) }, callOptions(world))
    .catch((error: unknown) => {
      if (!String(error).includes('NOT_FOUND')) throw error;
    });
}

export async function createSnapshot(world: World, { name }: Step<'snapshot'>): Promise<void> {
  const { subscriber } = await world.connect(pubSub);
  await subscriber.createSnapshot(
    { name: snapshotOf(name), subscription: subscriptionOf(name) },
    callOptions(world),
  );
}

export async function seekSubscription(world: World, { name, to }: Step<'seek'>): Promise<void> {
  const { subscriber } = await world.connect(pubSub);
  const time = { seconds: to === 'start' ? 1 : Math.ceil(world.broker.now() / 1000) + 60 };
  await subscriber.seek(
    {
      subscription: subscriptionOf(name),
      ...(to === 'snapshot' ? { snapshot: snapshotOf(name) } : { time }),
    },
    callOptions(world),
  );
}

/** All scripts share it. */
export async function createSchema({ broker }: World): Promise<void> {
  const definition = JSON.stringify({
    type: 'record',
    name: 'Numbered',
    fields: [{ name: 'n', type: 'string' }],
  });
  const response = await fetch(
    `http://127.0.0.1:${broker.port('gcp')}/v1/projects/polymq/schemas?schemaId=numbered`,
    {
      method: 'POST',
      headers: bearerHeaders(broker.login),
      body: JSON.stringify({ type: 'AVRO', definition }),
    },
  );
  const text = await response.text();
  if (!response.ok && response.status !== 409) throw new Error(`The schema was refused: ${text}`);
}
