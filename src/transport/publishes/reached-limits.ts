import type { BrokerView } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { FullQuota, StorageQuotas } from '../../core/storage-quotas/storage-quotas.ts';

/** Why the broker has no room for a publish. */
export interface ReachedLimit {
  isOver(): boolean;
  /** Whether removing a message from this queue helps to end it. */
  isEasedBy(queue: ChannelName): boolean;
  /** Tells the operator that a publish waits for its end. A problem lasts as long as that is repeated. */
  report(): void;
}

export function reachedQuota(quotas: StorageQuotas, full: FullQuota | undefined): ReachedLimit | undefined {
  if (full === undefined) return undefined;
  const { quota } = full;
  return {
    isOver: () => !quotas.full().includes(quota),
    isEasedBy: (queue) => quotas.reachedBy(queue).includes(quota),
    report: () => quotas.noteRefusal(full),
  };
}

/** A resource alarm, or a queue that holds too much of the memory. The broker reports both by itself. */
export function reachedResourceLimit(
  broker: Pick<BrokerView, 'resourceAlarm' | 'memoryRefusal'>,
  copies: readonly OutgoingMessage[],
): ReachedLimit | undefined {
  const isOver = (): boolean => (broker.resourceAlarm() ?? broker.memoryRefusal(copies)) === undefined;
  return isOver() ? undefined : { isOver, isEasedBy: () => true, report: () => undefined };
}
