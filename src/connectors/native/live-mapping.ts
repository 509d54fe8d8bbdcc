import type { ChannelName } from '../../core/channel-name.ts';
import type {
  LiveMessage,
  LiveReply,
  LiveRequest,
  NewEvent,
  NewRequest,
  RequestKind,
} from '../../core/live/types.ts';
import { nanoseconds } from './queue-message-mapping.ts';
import type {
  Event,
  EventReceive,
  OutgoingRequest,
  OutgoingResponse,
  Request,
  Response,
} from './wire/messages.ts';

/** Numbers of the two kinds of requests on the wire. */
export const RequestType = { command: 1, query: 2 } as const;

/** Maps a validated event (see rules.ts) to a live event. */
export function newEvent(event: Event): NewEvent {
  return {
    id: event.eventId,
    clientId: event.clientId,
    channel: event.channel as ChannelName,
    metadata: event.metadata,
    tags: event.tags,
    body: event.body,
  };
}

/**
 * Maps a live event to a response, under the channel name that the subscriber used. It has a time
 * but no sequence.
 */
export function liveEventReceive(message: LiveMessage, channel: string): EventReceive {
  return {
    eventId: message.id,
    channel,
    metadata: message.metadata,
    body: message.body,
    timestamp: nanoseconds(message.sentAt),
    tags: message.tags,
  };
}

/** Maps a validated request to the core's form. The client's reply channel is ignored. */
export function newRequest(request: Request): NewRequest {
  return {
    kind: request.requestType === RequestType.command ? 'commands' : 'queries',
    id: request.requestId,
    clientId: request.clientId,
    channel: request.channel as ChannelName,
    metadata: request.metadata,
    tags: request.tags,
    body: request.body,
    timeoutMs: request.timeoutMs,
    cache:
      request.cacheKey === '' ? undefined : { key: request.cacheKey, ttlMs: request.cacheTtlSeconds * 1000 },
    trace: request.span,
  };
}

/** Maps a request for a responder, under the channel name that the responder used. */
export function outgoingRequest(request: LiveRequest, channel: string): OutgoingRequest {
  return {
    requestId: request.id,
    requestType: typeOf(request.kind),
    clientId: request.clientId,
    channel,
    metadata: request.metadata,
    body: request.body,
    replyChannel: request.replyTo,
    timeoutMs: request.timeoutMs,
    cacheKey: request.cache?.key,
    cacheTtlSeconds: request.cache === undefined ? 0 : request.cache.ttlMs / 1000,
    span: request.trace,
    tags: request.tags,
  };
}

function typeOf(kind: RequestKind): number {
  return kind === 'commands' ? RequestType.command : RequestType.query;
}

/** Maps a responder's validated response to the core's form. */
export function liveReply(response: Response): LiveReply {
  return {
    clientId: response.clientId,
    metadata: response.metadata,
    tags: response.tags,
    body: response.body,
    executed: response.executed,
    error: response.error,
    stamp: response.timestamp,
    trace: response.span,
    isCached: false,
  };
}

/**
 * Maps a reply for the requester. It carries the requester's own request id, and no reply channel.
 */
export function outgoingResponse(reply: LiveReply, requestId: string): OutgoingResponse {
  return {
    clientId: reply.clientId,
    requestId,
    metadata: reply.metadata,
    body: reply.body,
    cacheHit: reply.isCached,
    timestamp: reply.stamp,
    executed: reply.executed,
    error: reply.error,
    span: reply.trace,
    tags: reply.tags,
  };
}
