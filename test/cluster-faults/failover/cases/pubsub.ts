import { pubSub, subscriptionOf } from '../../../support/uniform-clients/pubsub.ts';
import { casesOf, extending, purging, receiving, sending, settling, SHORT_LEASE_MS } from '../trial.ts';

const on = casesOf(pubSub);
const FAR_FUTURE = { seconds: 2 ** 33 };

export const PUBSUB_CASES = [
  on('Publish', sending(2)),
  on('Pull', receiving, { isSlow: true, queue: { leaseMs: SHORT_LEASE_MS } }),
  on('Acknowledge', settling('ack', 2), { beatsDeadline: true }),
  on('ModifyAckDeadline', extending, { beatsDeadline: true }),
  on('ModifyAckDeadline', settling('release'), { how: 'to 0' }),
  on(
    'Seek',
    purging(({ client, name }) =>
      client.subscriber.seek({ subscription: subscriptionOf(name), time: FAR_FUTURE }, { retry: null }),
    ),
  ),
  on(
    'StreamingPull',
    async (trial) => {
      const stream = await trial.client.consume(trial.name, { leaseMs: SHORT_LEASE_MS });
      (await trial.consumer()).take = () => stream.take(1, 250);
      return async () => trial.settle('ack', await trial.hold());
    },
    { isSlow: true },
  ),
  on(
    'Acknowledge',
    async (trial) => {
      await trial.client.subscriber.updateSubscription({
        subscription: { name: subscriptionOf(trial.name), enableExactlyOnceDelivery: true },
        updateMask: { paths: ['enable_exactly_once_delivery'] },
      });
      return settling('ack', 2)(trial);
    },
    { how: 'exactly once', beatsDeadline: true },
  ),
];
