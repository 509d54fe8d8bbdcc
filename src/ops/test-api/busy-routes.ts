import type { RouteHost } from '../routes/host.ts';
import { deadLetterQueueOf } from '../routes/records.ts';
import type { BusyQueue } from './backlog.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { countBlockedRecords } from '../../core/log/batches/blocked-records.ts';

/** Adds the routes that have messages left for, or from, the chosen channels. Their dead letters are no work unless someone reads them. */
export function withRoutes(
  busy: readonly BusyQueue[],
  { running }: Pick<RouteHost, 'running'>,
  isChannel: (name: string) => boolean,
): readonly BusyQueue[] {
  if (running === undefined) return busy;
  const finished = new Set<string>();
  const routes = running.all.flatMap(({ record: { definition }, source, route }): BusyQueue[] => {
    const { name, from, to } = definition;
    const letters = running.parts.broker.queueStats(deadLetterQueueOf(name));
    if (letters !== undefined && letters.inFlight + letters.consumers + letters.waiters === 0)
      finished.add(letters.channel);
    const ready = source.backlog();
    if (ready === 0 || !(isChannel(from) || isChannel(to))) return [];
    for (const channel of source.channels) finished.add(channel);
    const why = route.problem === undefined ? '' : ` (${route.problem})`;
    return [{ channel: from, ready, inFlight: 0, lag: `route '${name}' has ${ready} left${why}` }];
  });
  return [...routes, ...busy.filter(({ channel }) => !finished.has(channel))];
}

/** The routes for, or from, the chosen channels that cannot read confirmed records yet, because an open transaction precedes them. */
export async function blockedRoutes(
  { running }: Pick<RouteHost, 'running'>,
  broker: Broker,
  isChannel: (name: string) => boolean,
): Promise<readonly BusyQueue[]> {
  const blocked: BusyQueue[] = [];
  for (const { record, source } of running?.all ?? []) {
    const { name, from, to } = record.definition;
    if (!isChannel(from) && !isChannel(to)) continue;
    for (const log of source.channels) {
      const ready = await countBlocked(broker, log).catch((error: unknown) => {
        if (BrokerError.from(error).kind === 'not-found') return 0;
        throw error;
      });
      if (ready > 0)
        blocked.push({
          channel: from,
          ready,
          inFlight: 0,
          lag: `route '${name}' has ${ready} left behind an open transaction`,
        });
    }
  }
  return blocked;
}

async function countBlocked(broker: Broker, channel: ChannelName): Promise<number> {
  const stats = broker.logStats(channel);
  if (!stats?.settings.batchFormat) return 0;
  const request = { channel, maxBytes: 1, atLeastOne: true, committedOnly: false };
  const { stable, end } = (await broker.batches.read({ ...request, offset: stats.lastSequence })).offsets;
  return stable < end ? countBlockedRecords(broker.batches, channel, stable) : 0;
}
