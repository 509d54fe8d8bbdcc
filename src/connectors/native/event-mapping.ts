import type { ChannelName } from '../../core/channel-name.ts';
import type { LogEvent, StartPosition } from '../../core/log-types.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import { nanoseconds } from './queue-message-mapping.ts';
import { EventsStoreType, type Event, type EventReceive, type Subscribe } from './wire/messages.ts';

/** Maps a validated event (see rules.ts) to a message for a log. */
export function outgoingEvent(event: Event): OutgoingMessage {
  return {
    channel: event.channel as ChannelName,
    body: event.body,
    id: event.eventId === '' ? undefined : event.eventId,
    clientId: event.clientId,
    metadata: event.metadata === '' ? undefined : event.metadata,
    tags: event.tags.size === 0 ? undefined : event.tags,
  };
}

/** Maps a stored event to a response, under the channel name that the subscriber used. */
export function eventReceive({ message, sequence, storedAt }: LogEvent, channel: string): EventReceive {
  return {
    eventId: message.id,
    channel,
    metadata: message.metadata,
    body: message.body,
    timestamp: nanoseconds(storedAt),
    sequence,
    tags: message.tags,
  };
}

/** The start position of a validated subscription. */
export function startPosition({ eventsStoreType, eventsStoreValue }: Subscribe): StartPosition {
  switch (eventsStoreType) {
    case EventsStoreType.startFromFirst:
      return { from: 'first' };
    case EventsStoreType.startFromLast:
      return { from: 'last' };
    case EventsStoreType.startAtSequence:
      return { from: 'sequence', sequence: Number(eventsStoreValue) };
    case EventsStoreType.startAtTime:
      return { from: 'time', time: unixMs(eventsStoreValue) };
    case EventsStoreType.startAtTimeDelta:
      return { from: 'delta', deltaMs: Number(eventsStoreValue) * 1000 };
    default:
      return { from: 'new' };
  }
}

/**
 * KubeMQ's API specifies Unix nanoseconds, but clients also send seconds or milliseconds. The
 * magnitude identifies the unit: 10¹¹ is the year 5138 in seconds, and 1973 in milliseconds.
 */
export function unixMs(value: bigint): number {
  if (value < 100_000_000_000n) return Number(value) * 1000;
  if (value < 100_000_000_000_000n) return Number(value);
  if (value < 100_000_000_000_000_000n) return Number(value / 1000n);
  return Number(value / 1_000_000n);
}
