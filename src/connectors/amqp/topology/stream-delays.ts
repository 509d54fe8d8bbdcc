import { isDeepStrictEqual } from 'node:util';
import type { BrokerView } from '../../../core/broker-api.ts';
import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { DeadLetterRouter } from '../../../core/dead-letter-types.ts';
import type { Change } from '../../../core/registry/types.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import { DELAY_QUEUE_SUFFIX } from '../mapping/event-view.ts';
import type { Queue } from '../model/types.ts';

/*
 * A log cannot delay messages, so each stream has a delay queue without consumers. A delayed
 * message expires there after its delay, and is appended to the stream in the same journal entry
 * that removes it.
 */

/** The scheme of the routes from those queues to their streams. */
export const DUE_SCHEME = 'amqp-due';

export const dueRouter: DeadLetterRouter = (stream) => [{ channel: channelName(stream), toLog: true }];

export function delayQueueOf(stream: ChannelName): ChannelName {
  return (stream + DELAY_QUEUE_SUFFIX) as ChannelName;
}

/** The stream of a delay queue. Any other channel is returned as it is. */
export function streamOf(channel: ChannelName): ChannelName {
  return channel.endsWith(DELAY_QUEUE_SUFFIX)
    ? (channel.slice(0, -DELAY_QUEUE_SUFFIX.length) as ChannelName)
    : channel;
}

/**
 * The changes that create a stream's delay queue or correct its route. Empty if the queue is
 * already right.
 */
export function delayQueueChanges(
  broker: BrokerView,
  stream: ChannelName,
  isSpread = false,
): readonly Change[] {
  const channel = delayQueueOf(stream);
  const route = `${DUE_SCHEME}:${stream}`;
  const settings = { deadLetter: { target: { route }, reasons: ['expired' as const] } };
  const found = broker.queueStats(channel)?.settings;
  const place = isSpread ? { isSpread, at: { log: stream } } : ({ at: ON_CONTROLLER } as const);
  if (found === undefined) return [{ do: 'create-queue', channel, settings, ifMissing: true, ...place }];
  return isDeepStrictEqual(found.deadLetter, settings.deadLetter)
    ? []
    : [{ do: 'update-queue', channel, settings }];
}

/** Redirects a delayed message for a stream to the stream's delay queue. */
export function forStream(message: OutgoingMessage): OutgoingMessage {
  const delayMs = message.policy?.delayMs ?? 0;
  if (delayMs === 0) return message;
  // Streams keep every message over a restart, whatever its delivery mode.
  return {
    ...message,
    channel: delayQueueOf(message.channel),
    policy: { expirationMs: delayMs },
    transient: false,
  };
}

/** Whether what is sent for this queue goes to a log. */
export function isAppended(queue: Queue, message: OutgoingMessage): boolean {
  return queue.type === 'stream' && message.channel === queue.channel;
}
