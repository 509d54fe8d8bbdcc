// Which resources an operator can pause, and whether one is paused.
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Broker, BrokerView } from '../../core/broker-api.ts';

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

/** Runs `replace`, which deletes these channels and creates them again, and pauses those that were paused. */
export async function keepingPauses(
  broker: Broker,
  { queues, logs }: Readonly<Record<'queues' | 'logs', readonly ChannelName[]>>,
  replace: () => Promise<void>,
): Promise<void> {
  const settingsOf = ({ do: what, channel }: { do: 'update-queue' | 'update-log'; channel: ChannelName }) =>
    (what === 'update-log' ? broker.logStats(channel) : broker.queueStats(channel))?.settings;
  const pauses = [
    ...queues.map((channel) => ({ do: 'update-queue', channel }) as const),
    ...logs.map((channel) => ({ do: 'update-log', channel }) as const),
  ]
    .map((one) => ({ ...one, settings: { pausedAt: settingsOf(one)?.pausedAt } }))
    .filter(({ settings }) => settings.pausedAt !== undefined);
  await replace();
  const changes = pauses.filter((one) => settingsOf(one) !== undefined);
  if (changes.length > 0) await broker.change(changes);
}
