import type { RegistryEntry, RegistryIndex, RegistryView } from '../../../../core/registry/types.ts';
import { QUEUE_KIND, type QueueRecord } from '../queues/queue-registry.ts';
import { deadLetterQueueOf } from './redrive-policy.ts';

const BY_DEAD_LETTER_QUEUE: RegistryIndex = {
  kind: QUEUE_KIND,
  groupOf: ({ key, value }) => deadLetterQueueOf({ name: key, record: value as QueueRecord }),
};

/** The queues whose RedrivePolicy names `queue`, by name, starting at the name `from`. */
export function deadLetterSources(registry: RegistryView, queue: string, from = ''): Iterable<RegistryEntry> {
  return registry.scanGroup(BY_DEAD_LETTER_QUEUE, queue, from);
}
