import * as v from 'valibot';
import type { IdSource } from '../../../base/ids.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { oneOf } from '../../../input/schemas/shapes.ts';
import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import type { StateQueueTest } from '../../../core/queue-stats-types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { newMessages, outgoing, readBody } from '../messages/message-json.ts';
import { MESSAGES_BYTES_MAX } from '../requests/limits.ts';
import { rejectTopicOptions } from './topics.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

/** Most channels in one response. */
const CHANNELS_PER_ANSWER_MAX = 5000;

const KINDS = ['queue', 'log', 'events', 'commands', 'queries'] as const;
export const listQuery = v.object({ prefix: v.optional(v.string(), ''), kind: v.optional(oneOf(KINDS)) });

export function channelRoutes(
  app: Routes,
  clients: ApiClients,
  ids: IdSource,
  holdsState?: StateQueueTest,
): void {
  app.get<{ Querystring: unknown }>('/api/v1/channels', async (request): Promise<Json<'ChannelList'>> => {
    const { prefix, kind } = readBody(listQuery, request.query);
    const broker = clients.brokerOf(request);
    await broker.refresh([]);
    const kinds = kind === undefined ? KINDS : [kind];
    const channels = (await Promise.all(kinds.map((each) => channelsOf(broker, each, prefix))))
      .flat()
      .sort((a, b) => (a.channel < b.channel ? -1 : 1));
    const page = channels.slice(0, CHANNELS_PER_ANSWER_MAX);
    await broker.refresh(
      page.filter(({ subscribers }) => subscribers === undefined).map(({ channel }) => channel),
    );
    return {
      channels: page.flatMap((listed) => counted(broker, listed, holdsState)),
      more: channels.length > CHANNELS_PER_ANSWER_MAX,
    };
  });

  const sending = { bodyLimit: MESSAGES_BYTES_MAX };
  app.post<{ Params: { channel: string } }>(
    '/api/v1/events/:channel',
    sending,
    (request): Json<'LivePublishResult'> => {
      const channel = channelName(request.params.channel);
      const { live } = clients.brokerOf(request);
      const { messages } = readBody(newMessages, request.body);
      rejectTopicOptions(channel, messages);
      const sender = clients.senderOf(request);
      let subscribers = 0;
      for (const message of messages) {
        const { body, metadata = '', tags = new Map<string, string>() } = outgoing(channel, sender, message);
        const event = { id: ids.uuid(), clientId: sender, channel, metadata, tags, body };
        subscribers = Math.max(subscribers, live.publish(event));
      }
      return { subscribers };
    },
  );
}

/** A listed channel. Only a live channel has `subscribers` at this stage. */
type Listed = Pick<Json<'Channel'>, 'kind'> & {
  readonly channel: ChannelName;
  readonly subscribers?: number;
};

async function channelsOf(broker: Broker, kind: Listed['kind'], prefix: string): Promise<readonly Listed[]> {
  if (kind === 'queue') return broker.queues(prefix).map((channel) => ({ kind, channel }));
  if (kind === 'log') return broker.logs(prefix).map((channel) => ({ kind, channel }));
  return (await broker.live.activityOfAll(kind))
    .filter(({ channel }) => channel.startsWith(prefix))
    .map(({ channel, subscribers }) => ({ kind, channel, subscribers }));
}

/** Adds the channel's counts. The result is empty if the channel holds the broker's state, or has been deleted since it was listed. */
function counted(
  broker: Broker,
  { kind, channel, subscribers }: Listed,
  holdsState?: StateQueueTest,
): Json<'Channel'>[] {
  if (subscribers !== undefined) return [{ kind, channel, messages: 0, subscribers }];
  if (kind === 'log') {
    const stats = broker.logStats(channel);
    return stats === undefined
      ? []
      : [{ kind, channel, messages: stats.events, subscribers: stats.subscriptions }];
  }
  const stats = broker.queueStats(channel);
  if (stats === undefined || holdsState?.(stats) === true) return [];
  const { ready, delayed, inFlight, consumers, waiters } = stats;
  return [{ kind, channel, messages: ready + delayed + inFlight, subscribers: consumers + waiters }];
}
