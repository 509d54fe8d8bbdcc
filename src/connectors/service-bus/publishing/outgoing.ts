import { asSideCopy, type OutgoingMessage, type Provenance } from '../../../core/message.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Entity } from '../entities/entity.ts';
import { sessionChannel } from '../../kit/session-groups.ts';
import type { ServiceBusMessage } from '../messages/message.ts';

/** Who stores a message, and when. */
export interface Sending {
  readonly clientId: string;
  readonly note?: string | undefined;
  readonly now: number;
  readonly provenance?: Provenance | undefined;
}

/** The queue, or the session in it, that holds the message. */
export function channelFor({ channel, settings }: Entity, { sessionId }: ServiceBusMessage): ChannelName {
  return settings.requiresSession && sessionId !== undefined ? sessionChannel(channel, sessionId) : channel;
}

export function delayOf({ system: { scheduledAt = 0 } }: ServiceBusMessage, now: number): number {
  return Math.max(0, scheduledAt - now);
}

/** A partitioned entity detects duplicates within one partition key. A session id takes the place of that key. */
function duplicateKeyOf({ settings }: Entity, { content, system }: ServiceBusMessage): string | undefined {
  const key = settings.enablePartitioning ? (system.sessionId ?? system.partitionKey) : undefined;
  return key === undefined ? content.id : JSON.stringify([content.id, key]);
}

/** The message for the entity's own queue. In a topic's queue it does not expire, because its life begins when it is copied. */
export function outgoingTo(
  entity: Entity,
  message: ServiceBusMessage,
  { clientId, note, now, provenance }: Sending,
): OutgoingMessage {
  const { id, body, origin } = message.content;
  const delayMs = delayOf(message, now);
  const expirationMs = entity.kind === 'topic' ? undefined : message.system.timeToLiveMs;
  return {
    channel: channelFor(entity, message),
    id,
    body,
    origin,
    clientId,
    note,
    policy:
      delayMs === 0 && expirationMs === undefined
        ? undefined
        : {
            delayMs,
            ...(delayMs > 0 && { dueAt: now + delayMs }),
            ...(expirationMs !== undefined && { expirationMs }),
          },
    dedupId: entity.settings.requiresDuplicateDetection ? duplicateKeyOf(entity, message) : undefined,
    provenance,
  };
}

/** The message for a dead-letter queue. */
export function deadLetterTo(
  channel: ChannelName,
  message: ServiceBusMessage,
  { clientId, note, provenance }: Sending,
): OutgoingMessage {
  return { channel, ...message.content, clientId, note, provenance: asSideCopy(provenance) };
}
