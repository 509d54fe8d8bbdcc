// Which resources an operator can pause, and whether one is paused.
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { BrokerView } from '../../core/broker-api.ts';

/** The queue or log whose deliveries a pause of the resource stops. A reader has none, because its connector pauses it. */
export function deliveriesOf({ role, channel, deliversFrom }: Resource): Resource['deliversFrom'] {
  return deliversFrom ?? (role === 'queue' ? { kind: 'queue', channel } : undefined);
}

export function canBePaused(resource: Resource): boolean {
  return resource.role === 'reader' || deliveriesOf(resource) !== undefined;
}

/** Unix ms, or undefined if the resource is not paused. */
export function pausedAtOf(broker: BrokerView, resource: Resource): number | undefined {
  const from = deliveriesOf(resource);
  if (from === undefined) return resource.progress?.().pausedAt;
  return (from.kind === 'log' ? broker.logStats(from.channel) : broker.queueStats(from.channel))?.settings
    .pausedAt;
}
