import type { ChannelName } from '../../../core/channel-name.ts';
import type { QueueStats } from '../../../core/queue-stats-types.ts';
import { enqueuedCount } from '../queues/enqueued-count.ts';
import type { NativeService } from '../service.ts';
import type { QueuesInfoRequest, QueuesInfoResponse } from '../wire/messages.ts';

/**
 * QueuesInfo returns the stats of the queues in a `;`-separated list, or of all queues if it is
 * empty. Unknown names are left out.
 */
export async function queuesInfo(
  { broker, events }: NativeService,
  request: QueuesInfoRequest,
): Promise<QueuesInfoResponse> {
  await broker.refresh([]);
  const names =
    request.queueName === ''
      ? broker.queues('').map((channel) => ({ asked: channel, channel }))
      : [...new Set(request.queueName.split(';'))].map((asked) => ({
          asked,
          channel: asked as ChannelName,
        }));
  await broker.refresh(names.map(({ channel }) => channel));
  const queues = names.flatMap(({ asked, channel }) => {
    const stats = broker.queueStats(channel);
    return stats === undefined || events.holdsState(stats) ? [] : [queueInfo(asked, stats)];
  });
  return {
    refRequestId: request.requestId,
    info: {
      totalQueue: queues.length,
      sent: sum(queues, 'sent'),
      delivered: sum(queues, 'delivered'),
      waiting: sum(queues, 'waiting'),
      queues,
    },
  };
}

interface Info {
  readonly name: string;
  readonly messages: number;
  readonly bytes: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly sent: number;
  readonly delivered: number;
  readonly waiting: number;
  readonly subscribers: number;
}

/** `messages` counts all stored messages, and `waiting` those that are not in flight. */
function queueInfo(name: string, stats: QueueStats): Info {
  return {
    name,
    messages: stats.ready + stats.delayed + stats.inFlight,
    bytes: stats.bytes,
    firstSequence: stats.firstSequence,
    lastSequence: stats.lastSequence,
    sent: enqueuedCount(stats),
    delivered: stats.delivered,
    waiting: stats.ready + stats.delayed,
    subscribers: stats.consumers + stats.waiters,
  };
}

function sum(queues: readonly Info[], field: 'sent' | 'delivered' | 'waiting'): number {
  return queues.reduce((total, queue) => total + queue[field], 0);
}
