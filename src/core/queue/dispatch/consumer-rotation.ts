import type { ChannelName } from '../../channel-name.js';
import type { Family, Queue } from '../state/grouped-queue.js';
import type { ConsumeRequest } from '../../queue-types.js';

/** A consumer and its remaining credit. */
export interface ConsumerState {
  readonly only: ChannelName | undefined;
  readonly request: ConsumeRequest;
  readonly priority: number;
  credit: number;
  creditBytes: number;
  /** True while its bodies are read from disk. It gets nothing else meanwhile, to keep the order. */
  loading: boolean;
  cancelled: boolean;
  batch: number[];
}

/** Whether a consumer can take a message now. */
export function hungry(consumer: ConsumerState): boolean {
  return consumer.credit > 0 && consumer.creditBytes > 0 && !consumer.loading && !consumer.cancelled;
}

/** The next consumer to serve: round-robin among those of the highest priority that have credit. */
export function nextConsumer(family: Family, byName: ReadonlyMap<string, Queue>): ConsumerState | undefined {
  const { consumers } = family;
  let best: ConsumerState | undefined;
  let bestAt = family.turn;
  for (let i = 1; i <= consumers.length; i++) {
    const at = (family.turn + i) % consumers.length;
    const consumer = consumers[at] as ConsumerState;
    if (!hungry(consumer) || (consumer.request.single === true && family.active !== consumer)) continue;
    if (consumer.only !== undefined && byName.get(consumer.only)?.eligible !== true) continue;
    if (best === undefined || consumer.priority > best.priority) {
      best = consumer;
      bestAt = at;
    }
  }
  family.turn = bestAt;
  return best;
}

/** Removes a consumer. Returns true if it was the single active consumer and another one took over. */
export function leave(family: Family, consumer: ConsumerState): boolean {
  consumer.cancelled = true;
  const at = family.consumers.indexOf(consumer);
  if (at >= 0) family.consumers.splice(at, 1);
  if (family.active !== consumer) return false;
  family.active = undefined;
  for (const other of family.consumers) {
    if (other.request.single !== true) continue;
    if (family.active === undefined || other.priority > family.active.priority) family.active = other;
  }
  return family.active !== undefined;
}
