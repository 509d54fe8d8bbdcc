/** The lists of channels that KubeMQ's command-line tools read. */
import { inSlices } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { TooLarge } from '../../../core/errors.ts';
import type { Clock } from '../../../base/clock.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

/** The response has no pages, so a longer list is refused and not cut. */
const STATS_CHANNELS_MAX = 50_000;

type Row = Json<'ChannelStatsList'>['data']['queues'][number];

export function statsRoutes(
  app: Routes,
  clients: ApiClients,
  clock: Clock,
  source: ResourceSource | undefined,
): void {
  const list = async (
    broker: Broker,
    kind: 'queues' | 'logs',
    describe: (name: ChannelName) => Row | undefined,
  ): Promise<Json<'ChannelStatsList'>> => {
    await broker.refresh([]);
    const names = broker[kind]('');
    if (names.length > STATS_CHANNELS_MAX)
      throw new TooLarge(
        `There are more than ${STATS_CHANNELS_MAX} channels. Use GET /api/v1/${kind} with a prefix.`,
      );
    await broker.refresh(names);
    const queues: Row[] = [];
    await inSlices(names, (name) => {
      const row = describe(name);
      if (row !== undefined) queues.push(row);
    });
    const now = new Date(clock.now()).toISOString();
    return {
      error: false,
      error_string: '',
      data: { now, total: queues.length, total_queues: queues.length, queues },
    };
  };

  app.get('/v1/stats/queues', (request) => {
    const broker = clients.brokerOf(request);
    return list(broker, 'queues', (name) => {
      const stats = broker.queueStats(name);
      if (stats === undefined || source?.holdsState?.(stats) === true) return undefined;
      return rowOf(stats, stats.ready + stats.delayed + stats.inFlight, stats.consumers + stats.waiters);
    });
  });

  app.get('/v1/stats/events_stores', (request) => {
    const broker = clients.brokerOf(request);
    return list(broker, 'logs', (name) => {
      const stats = broker.logStats(name);
      return stats && rowOf(stats, stats.events, stats.subscriptions);
    });
  });
}

function rowOf(
  stats: { readonly channel: string } & Readonly<Record<'bytes' | 'firstSequence' | 'lastSequence', number>>,
  messages: number,
  subscribers: number,
): Row {
  const { channel: name, bytes, firstSequence, lastSequence } = stats;
  return { name, messages, bytes, first_sequence: firstSequence, last_sequence: lastSequence, subscribers };
}
