import { onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';

const plain = { definition: { name: 't' }, message: { body: '{}' } };

/** Each kind of source that a route reads through an internal subscription, with an admin publish that it takes. */
export const TAPPED = [
  { ...plain, kind: 'sns-topic', from: 'sns.t', registryKind: 'aws.topic' },
  { ...plain, kind: 'eventbridge-bus', from: 'eventbridge.t', registryKind: 'aws.event-bus' },
  { ...plain, kind: 'pubsub-topic', from: 'gcp.top', registryKind: 'gcp.topic', definition: { name: 'top' } },
  { ...plain, kind: 'amqp-exchange', from: 'amqp.default.t', registryKind: 'amqp.exchange' },
  {
    ...plain,
    kind: 'servicebus-topic',
    from: 'servicebus.t',
    registryKind: 'servicebus.entity',
    definition: { name: 'T' },
  },
  {
    kind: 'sns-topic',
    from: 'sns.t.fifo',
    registryKind: 'aws.topic',
    definition: { name: 't.fifo' },
    message: { body: '{}', groupId: 'g', deduplicationId: 'd' },
  },
] as const;

/** Collects how many internal subscriptions a node knows at each moment at which it first sees a topic. */
export function internalSubscriptionsAtCreation(
  { broker: { registry } }: RunningBroker,
  registryKind: string,
): readonly number[] {
  const counts: number[] = [];
  const unwatch = registry.watch(registryKind, (key, entry) => {
    if (entry?.version === 1 && !key.includes('polymq-route-'))
      counts.push(registry.count('polymq.route-tap'));
  });
  onTestFinished(unwatch);
  return counts;
}
