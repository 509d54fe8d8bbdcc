import {
  defaultTextMapGetter,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  type Attributes,
  type SpanContext,
  type Tracer,
} from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { AWSXRAY_TRACE_ID_HEADER, AWSXRayPropagator } from '@opentelemetry/propagator-aws-xray';
import type { ChannelPrefix } from '../../connectors/kit/channel-prefixes.ts';
import type { MessageEvent, MessageEventKind, MessageObserver } from '../../core/ports/observer.ts';
import { RecentIds } from './recent-ids.ts';

interface Operation {
  readonly name: string;
  /** `messaging.operation.type`. The conventions have none for what happens inside a broker. */
  readonly type?: 'send' | 'receive' | 'settle';
  readonly kind: SpanKind;
  readonly isError?: true;
}

const OPERATIONS: Readonly<Record<MessageEventKind, Operation>> = {
  published: { name: 'send', type: 'send', kind: SpanKind.PRODUCER },
  enqueued: { name: 'enqueue', kind: SpanKind.INTERNAL },
  filtered: { name: 'filter', kind: SpanKind.INTERNAL },
  dropped: { name: 'drop', kind: SpanKind.INTERNAL, isError: true },
  delivered: { name: 'receive', type: 'receive', kind: SpanKind.CLIENT },
  acked: { name: 'ack', type: 'settle', kind: SpanKind.CLIENT },
  nacked: { name: 'nack', type: 'settle', kind: SpanKind.CLIENT },
  'lease-expired': { name: 'expire-lease', kind: SpanKind.INTERNAL, isError: true },
  'dead-lettered': { name: 'dead-letter', kind: SpanKind.INTERNAL, isError: true },
  expired: { name: 'expire', kind: SpanKind.INTERNAL, isError: true },
  purged: { name: 'purge', kind: SpanKind.INTERNAL },
  moved: { name: 'move', kind: SpanKind.INTERNAL },
  fault: { name: 'inject-fault', kind: SpanKind.INTERNAL },
  refused: { name: 'send', type: 'send', kind: SpanKind.PRODUCER, isError: true },
};

/** The attributes in which client libraries put a W3C `traceparent`. */
const TRACEPARENT_ATTRIBUTES = ['traceparent', 'googclient_traceparent'];

const W3C = new W3CTraceContextPropagator();
const X_RAY = new AWSXRayPropagator();

/**
 * Makes one span of each event. A message's first span is a child of the producer's span, if the message names one, and the parent
 * of the later spans of the message and its copies.
 */
export function spanObserver(tracer: Tracer, prefixes: readonly ChannelPrefix[]): MessageObserver {
  const firstSpans = new RecentIds<SpanContext>();
  return (event) => {
    const { messageId, parentId, resource, at } = event;
    const operation = OPERATIONS[event.event];
    // A publisher may use an id again, as AMQP's message-id allows.
    const isNew = operation.type === 'send' && parentId === undefined;
    const first = isNew ? undefined : (firstSpans.get(messageId) ?? firstSpans.get(parentId));
    const parent = first ?? producerOf(event);
    const channel = prefixes.find(({ prefix }) => resource.startsWith(prefix));
    const destination = resource.slice(channel?.prefix.length);
    const span = tracer.startSpan(
      `${operation.name} ${destination}`,
      {
        kind: operation.kind,
        startTime: new Date(at - (event.heldMs ?? 0)),
        attributes: attributesOf(event, operation, destination, channel?.messagingSystem ?? 'polymq'),
      },
      parent === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, parent),
    );
    if (operation.isError === true)
      span.setStatus({ code: SpanStatusCode.ERROR, message: event.reason ?? '' });
    span.end(new Date(at));
    firstSpans.set(messageId, first ?? span.spanContext());
  };
}

function producerOf({ traceContext, content }: MessageEvent): SpanContext | undefined {
  const attributes = content?.().attributes;
  const traceparent =
    TRACEPARENT_ATTRIBUTES.map((name) => attributes?.get(name)).find(Boolean) ?? traceContext;
  const carrier = {
    traceparent,
    tracestate: attributes?.get('tracestate'),
    [AWSXRAY_TRACE_ID_HEADER]: traceContext ?? attributes?.get('AWSTraceHeader'),
  };
  return (
    trace.getSpanContext(W3C.extract(ROOT_CONTEXT, carrier, defaultTextMapGetter)) ??
    trace.getSpanContext(X_RAY.extract(ROOT_CONTEXT, carrier, defaultTextMapGetter))
  );
}

function attributesOf(
  event: MessageEvent,
  operation: Operation,
  destination: string,
  system: string,
): Attributes {
  const all: Attributes = {
    'messaging.system': system,
    'messaging.operation.name': operation.name,
    'messaging.operation.type': operation.type,
    'messaging.destination.name': destination,
    'messaging.message.id': event.messageId,
    'messaging.client.id': event.client ?? event.consumer,
    'error.type': operation.isError === true ? event.event : undefined,
    'http.response.status_code': event.status,
    'polymq.event': event.event,
    'polymq.channel': event.resource,
    'polymq.reason': event.reason,
    'polymq.parent_message.id': event.parentId,
    'polymq.source': event.source,
    'polymq.target': event.target,
    'polymq.suggestion': event.suggestion,
    'polymq.attempt': event.attempt,
    'polymq.delay_ms': event.delayMs,
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}
