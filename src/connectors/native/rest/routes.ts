import { CONFIRMED_EVENTS } from '../grpc/operation.ts';
import { jsonType, type JsonType } from '../wire/json.ts';
import type { Fields, MessageType } from '../wire/protobuf.ts';
import * as wire from '../wire/messages.ts';

type AnyJson = JsonType<Fields>;

/** One request, one answer. */
export interface UnaryRoute {
  readonly kind: 'unary';
  readonly verb: 'GET' | 'POST';
  readonly path: string;
  /** Name of the operation. */
  readonly operation: string;
  readonly summary: string;
  readonly request: AnyJson;
  /** If undefined, `data` is null. */
  readonly response: AnyJson | undefined;
  /** The query parameters that can set request fields, each with its field. */
  readonly query: Readonly<Record<string, string>>;
}

/** A WebSocket. */
export interface SocketRoute {
  readonly kind: 'subscribe' | 'stream';
  readonly verb: 'GET';
  readonly path: string;
  readonly operation: string;
  readonly summary: string;
  readonly request: AnyJson;
  readonly response: AnyJson;
  /** For a subscription, the values of `subscribe_type` with their enum numbers. */
  readonly types: Readonly<Record<string, number>>;
}

export type Route = UnaryRoute | SocketRoute;

function json<F extends Fields>(
  type: MessageType<F>,
  name: string,
  aliases?: Readonly<Record<string, string>>,
): AnyJson {
  return jsonType(type, `kubemq.${name}`, aliases);
}

// KubeMQ's documentation calls a message's id "Id".
const queueMessage = json(wire.QueueMessage, 'QueueMessage', { id: 'MessageID' });

function unary(
  verb: 'GET' | 'POST',
  path: string,
  rest: Pick<UnaryRoute, 'operation' | 'summary' | 'request'> & Partial<UnaryRoute>,
): UnaryRoute {
  return { kind: 'unary', verb, path, response: undefined, query: {}, ...rest };
}

/** Every route of the API. */
export const ROUTES: readonly Route[] = [
  unary('GET', '/ping', {
    operation: 'Ping',
    summary: "Get the server's host, version and uptime",
    request: json(wire.Empty, 'Empty'),
    response: json(wire.PingResult, 'PingResult'),
  }),
  unary('POST', '/send/event', {
    operation: 'SendEvent',
    summary: 'Send an event; set Store to send it to an Events Store channel',
    request: json(wire.Event, 'Event'),
    response: json(wire.Result, 'Result'),
  }),
  unary('POST', '/send/request', {
    operation: 'SendRequest',
    summary: 'Send a command (type 1) or query (type 2) and wait for the response',
    request: json(wire.Request, 'Request'),
    response: json(wire.Response, 'Response'),
  }),
  unary('POST', '/send/response', {
    operation: 'SendResponse',
    summary: 'Respond to a command or query through its ReplyChannel',
    request: json(wire.Response, 'Response'),
  }),
  unary('POST', '/queue/send', {
    operation: 'SendQueueMessage',
    summary: 'Send a message to a queue',
    request: queueMessage,
    response: json(wire.SendQueueMessageResult, 'SendQueueMessageResult'),
  }),
  unary('POST', '/queue/send_batch', {
    operation: 'SendQueueMessagesBatch',
    summary: 'Send a batch of messages to queues',
    request: json(wire.QueueMessagesBatchRequest, 'QueueMessagesBatchRequest'),
    response: json(wire.QueueMessagesBatchResponse, 'QueueMessagesBatchResponse'),
  }),
  unary('POST', '/queue/receive', {
    operation: 'ReceiveQueueMessages',
    summary: 'Receive messages from a queue, or peek at them',
    request: json(wire.ReceiveQueueMessagesRequest, 'ReceiveQueueMessagesRequest'),
    response: json(wire.ReceiveQueueMessagesResponse, 'ReceiveQueueMessagesResponse'),
  }),
  unary('POST', '/queue/ack_all', {
    operation: 'AckAllQueueMessages',
    summary: 'Acknowledge and remove all waiting messages in a queue',
    request: json(wire.AckAllQueueMessagesRequest, 'AckAllQueueMessagesRequest'),
    response: json(wire.AckAllQueueMessagesResponse, 'AckAllQueueMessagesResponse'),
  }),
  unary('GET', '/queue/info', {
    operation: 'QueuesInfo',
    summary: 'Get stats for all queues, or for the named queues (separated by ";")',
    request: json(wire.QueuesInfoRequest, 'QueuesInfoRequest'),
    response: json(wire.QueuesInfoResponse, 'QueuesInfoResponse'),
    query: { request_id: 'RequestID', queue_name: 'QueueName' },
  }),
  {
    kind: 'stream',
    verb: 'GET',
    path: '/send/stream',
    operation: CONFIRMED_EVENTS,
    summary: 'Stream events and receive a Result for each',
    request: json(wire.Event, 'Event'),
    response: json(wire.Result, 'Result'),
    types: {},
  },
  {
    kind: 'stream',
    verb: 'GET',
    path: '/queue/stream',
    operation: 'StreamQueueMessage',
    summary: 'Receive one message, then acknowledge it, reject it, resend it or change its visibility',
    request: json(wire.StreamQueueMessagesRequest, 'StreamQueueMessagesRequest'),
    response: json(wire.StreamQueueMessagesResponse, 'StreamQueueMessagesResponse'),
    types: {},
  },
  {
    kind: 'subscribe',
    verb: 'GET',
    path: '/subscribe/events',
    operation: 'SubscribeToEvents',
    summary: 'Subscribe to live events or to an Events Store channel',
    request: json(wire.Subscribe, 'Subscribe'),
    response: json(wire.EventReceive, 'EventReceive'),
    types: { events: wire.SubscribeType.events, events_store: wire.SubscribeType.eventsStore },
  },
  {
    kind: 'subscribe',
    verb: 'GET',
    path: '/subscribe/requests',
    operation: 'SubscribeToRequests',
    summary: 'Subscribe to commands or queries; respond with POST /send/response',
    request: json(wire.Subscribe, 'Subscribe'),
    response: json(wire.Request, 'Request'),
    types: { commands: wire.SubscribeType.commands, queries: wire.SubscribeType.queries },
  },
];
