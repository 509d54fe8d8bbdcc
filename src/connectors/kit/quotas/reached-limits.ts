import type { BrokerView } from '../../../core/broker-api.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { FullQuota, StorageQuotas } from '../../../core/storage-quotas/storage-quotas.ts';
import type { ReachedLimit } from '../../../transport/publishes/room-wait.ts';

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
