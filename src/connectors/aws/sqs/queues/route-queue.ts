import type { Clock } from '../../../../base/clock.ts';
import { prefixOfKey } from '../../../kit/access/namespaces.ts';
import type { InternalSubscriptionCreation } from '../../../kit/resources/attach-subscriptions.ts';
import { FIFO_SUFFIX, queueChannel } from '../../shared/names.ts';
import { settingsOf } from './queue-attributes.ts';
import { QUEUE_KIND, type QueueRecord } from './queue-registry.ts';

/** The longest retention that SQS allows, in seconds. */
const RETENTION = { MessageRetentionPeriod: '1209600' };
/** The topic has deduplicated already, perhaps for each group, so the queue must not be stricter. */
const FIFO = { FifoQueue: 'true', DeduplicationScope: 'messageGroup' };

/** The queue through which a route reads a topic or a bus. It is in the source's namespace. */
export interface RouteQueue {
  readonly name: string;
  readonly key: string;
  readonly attributes: Readonly<Record<string, string>>;
}

export function routeQueueOf(source: string, baseName: string, isFifo: boolean): RouteQueue {
  const name = isFifo ? baseName + FIFO_SUFFIX : baseName;
  return { name, key: prefixOfKey(source) + name, attributes: { ...RETENTION, ...(isFifo && FIFO) } };
}

export function routeQueueCreation(
  clock: Clock,
  { key, attributes }: RouteQueue,
): InternalSubscriptionCreation {
  const queue = queueChannel(key);
  const now = Math.floor(clock.now() / 1000);
  const value: QueueRecord = { createdAt: now, modifiedAt: now, attributes, tags: {} };
  return {
    queue,
    changes: [
      { do: 'put', kind: QUEUE_KIND, key, value },
      {
        do: 'create-queue',
        channel: queue,
        settings: settingsOf(attributes, key.endsWith(FIFO_SUFFIX), key),
      },
    ],
  };
}
