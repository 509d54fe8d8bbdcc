import type { ChannelName } from '../../channel-name.js';
import type { GroupedQueue, Queue } from '../state/grouped-queue.js';
import type { ConsumeRequest } from '../../queue-types.js';
import type { Selection } from './selection.js';

/** A consumer and its remaining credit. */
export interface ConsumerState {
  readonly only: ChannelName | undefined;
  readonly request: ConsumeRequest;
  /** Marks its leases. See `Receivers`. */
  readonly holder: number;
  readonly priority: number;
  readonly selection: Selection | undefined;
  credit: number;
  creditBytes: number;
  /** True while its bodies are read from disk. It gets nothing else meanwhile, to keep the order. */
  loading: boolean;
  /** The memory account allows its connection no more for now. */
  waitsForMemory: boolean;
  cancelled: boolean;
  batch: number[];
}

/** Whether a consumer can take a message now. */
export function hungry(consumer: ConsumerState): boolean {
  return (
    consumer.credit > 0 &&
    consumer.creditBytes > 0 &&
    !consumer.loading &&
    !consumer.waitsForMemory &&
    !consumer.cancelled
  );
}

/** The next consumer to serve: round-robin among those of the highest priority that have credit. */
export function nextConsumer(
  groupedQueue: GroupedQueue,
  byName: ReadonlyMap<string, Queue>,
  skipped?: ReadonlySet<ConsumerState>,
): ConsumerState | undefined {
  const { consumers } = groupedQueue;
  let best: ConsumerState | undefined;
  let bestAt = groupedQueue.turn;
  for (let i = 1; i <= consumers.length; i++) {
    const at = (groupedQueue.turn + i) % consumers.length;
    const consumer = consumers[at] as ConsumerState;
    if (!hungry(consumer) || (consumer.request.single === true && groupedQueue.active !== consumer)) continue;
    if (consumer.only !== undefined && byName.get(consumer.only)?.eligible !== true) continue;
    if (skipped?.has(consumer) === true) continue;
    if (best === undefined || consumer.priority > best.priority) {
      best = consumer;
      bestAt = at;
      if (best.priority >= groupedQueue.topConsumerPriority) break;
    }
  }
  groupedQueue.turn = bestAt;
  return best;
}

/** Removes a consumer. Returns true if it was the single active consumer and another one took over. */
export function leave(groupedQueue: GroupedQueue, consumer: ConsumerState): boolean {
  consumer.cancelled = true;
  const at = groupedQueue.consumers.indexOf(consumer);
  if (at >= 0) groupedQueue.consumers.splice(at, 1);
  if (groupedQueue.active !== consumer) return false;
  groupedQueue.active = undefined;
  for (const other of groupedQueue.consumers) {
    if (other.request.single !== true) continue;
    if (groupedQueue.active === undefined || other.priority > groupedQueue.active.priority)
      groupedQueue.active = other;
  }
  return groupedQueue.active !== undefined;
}
