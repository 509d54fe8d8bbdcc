import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import type { LogService } from '../log/log-service.ts';
import type { MeteredChannel } from '../storage-quotas/tally.ts';

/** Counts a recovered partition's channels, and those that it creates later, in their storage quotas. Returns the function that ends it. */
export function startMetering(core: CoreContext, logs: LogService): (() => void) | undefined {
  const { storageQuotas } = core;
  if (storageQuotas === undefined) return undefined;
  const { directory } = core.queues;
  const tally = storageQuotas.open(`partition ${directory.partition}`);
  const meter = (channel: MeteredChannel, name: ChannelName): void =>
    channel.setMeter({ tally, quotas: storageQuotas.counting(name) });
  const meterNamed = (name: string): void => {
    const queue = directory.byName.get(name);
    if (queue?.isGroup === false) meter(queue.groupedQueue, queue.name);
    const log = logs.byName.get(name);
    if (log !== undefined) meter(log, log.name);
  };
  for (const name of directory.byName.keys()) meterNamed(name);
  for (const name of logs.byName.keys()) meterNamed(name);
  directory.meter = meter;
  storageQuotas.linkListeners.add(meterNamed);
  return () => {
    tally.isOpen = false;
    storageQuotas.linkListeners.delete(meterNamed);
  };
}
