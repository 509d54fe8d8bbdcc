import { privateGroup } from '../events/private-group.ts';
import { RequestType } from '../live-mapping.ts';
import * as wire from '../wire/messages.ts';
import { isCloudEvent, messageJson, nativeContent, type NativeContent } from './mapping.ts';
import type { CloudEvent } from './read-event.ts';
import { Refusal } from './refusal.ts';

/** What a route may read of its HTTP request. */
export interface RouteInput {
  readonly query: URLSearchParams;
  readonly lastEventId: string | undefined;
  readonly timeoutMs: number;
  /** Reads the body as an event that has an id and a time. */
  readonly event: () => CloudEvent;
  readonly uuid: () => string;
}

/** A route translates to one operation of the native API. `request` throws `Refusal`. */
interface RouteBase {
  readonly operation: string;
  readonly request: (input: RouteInput) => object;
}

export interface PostRoute extends RouteBase {
  readonly verb: 'POST';
  readonly status: 200 | 202;
  /** The JSON of the envelope's `data`. */
  readonly data: (response: never) => string;
}

export interface StreamRoute extends RouteBase {
  readonly verb: 'GET';
  /** The server-sent event for one message. */
  readonly frame: (message: never) => string;
}

const MESSAGES_PER_RECEIVE_MAX = 1000;
const WAIT_SECONDS_DEFAULT = 5n;

function required(query: URLSearchParams, name: string): string {
  const value = query.get(name) ?? '';
  if (value === '') throw new Refusal(400, `${name} is required`);
  return value;
}

function whole(name: string, text: string): bigint {
  if (!/^\d{1,19}$/.test(text) || BigInt(text) >= 2n ** 63n - 1n) {
    throw new Refusal(400, `${name} must be a whole number that is not negative`);
  }
  return BigInt(text);
}

function wholeParameter(query: URLSearchParams, name: string, fallback: bigint): bigint {
  const text = query.get(name) ?? '';
  return text === '' ? fallback : whole(name, text);
}

/** The event of a request, and its channel: the event's subject, or else the parameter `channel`. */
function sent({ event: read, query }: RouteInput) {
  const event = read();
  const subject = event.attributes.get('subject') ?? '';
  const channel = subject === '' ? required(query, 'channel') : subject;
  return { id: event.attributes.get('id'), channel, content: nativeContent(event) };
}

function sendEvent(store: boolean): PostRoute {
  return {
    verb: 'POST',
    operation: 'SendEvent',
    status: 202,
    request(input) {
      const { id, channel, content } = sent(input);
      return { ...wire.Event.empty(), ...content, eventId: id, channel, store };
    },
    data: (result: wire.Result) => JSON.stringify({ event_id: result.eventId, sent: result.sent }),
  };
}

function sendRequest(requestType: number, status: PostRoute['status']): PostRoute {
  return {
    verb: 'POST',
    operation: 'SendRequest',
    status,
    request(input) {
      const { id, channel, content } = sent(input);
      const { timeoutMs } = input;
      return { ...wire.Request.empty(), ...content, requestId: id, channel, requestType, timeoutMs };
    },
    data(response: wire.OutgoingResponse) {
      const { requestId, executed = false, error = '' } = response;
      if (error !== '') throw new Refusal(500, error);
      if (requestType === RequestType.query) return messageJson(response, requestId);
      return JSON.stringify({ request_id: requestId, executed });
    },
  };
}

const sendResponse: PostRoute = {
  verb: 'POST',
  operation: 'SendResponse',
  status: 202,
  request(input) {
    const { channel: replyChannel, content } = sent(input);
    const requestId = required(input.query, 'request_id');
    return { ...wire.Response.empty(), ...content, requestId, replyChannel, executed: true };
  },
  data: () => '{}',
};

const sendToQueue: PostRoute = {
  verb: 'POST',
  operation: 'SendQueueMessage',
  status: 202,
  request(input) {
    const { id, channel, content } = sent(input);
    return { ...wire.QueueMessage.empty(), ...content, messageId: id, channel };
  },
  data: (result: wire.SendQueueMessageResult) => JSON.stringify({ message_id: result.messageId }),
};

function consumer(query: URLSearchParams): { readonly channel: string; readonly clientId: string } {
  return { channel: required(query, 'channel'), clientId: required(query, 'client_id') };
}

function queueRequest({ query, uuid }: RouteInput): wire.AckAllQueueMessagesRequest {
  const waitTimeSeconds = Number(wholeParameter(query, 'wait_timeout', WAIT_SECONDS_DEFAULT));
  return { ...consumer(query), requestId: uuid(), waitTimeSeconds };
}

const receive: PostRoute = {
  verb: 'POST',
  operation: 'ReceiveQueueMessages',
  status: 200,
  request(input): wire.ReceiveQueueMessagesRequest {
    const maxNumberOfMessages = Number(wholeParameter(input.query, 'max_messages', 1n));
    if (maxNumberOfMessages < 1 || maxNumberOfMessages > MESSAGES_PER_RECEIVE_MAX) {
      throw new Refusal(400, `max_messages must be between 1 and ${MESSAGES_PER_RECEIVE_MAX}`);
    }
    // A misspelled value must not turn a peek into a receive, which removes messages.
    const peek = (input.query.get('is_peek') ?? 'false').toLowerCase();
    if (peek !== 'true' && peek !== 'false') throw new Refusal(400, 'is_peek must be true or false');
    return { ...queueRequest(input), maxNumberOfMessages, isPeek: peek === 'true' };
  },
  data({ messages = [] }: wire.ReceiveQueueMessagesResponse) {
    const texts = messages.map((message) => messageJson(message, message.messageId));
    return `{"messages_received":${texts.length},"messages":[${texts.join(',')}]}`;
  },
};

const acknowledgeAll: PostRoute = {
  verb: 'POST',
  operation: 'AckAllQueueMessages',
  status: 200,
  request: queueRequest,
  data: ({ affectedMessages = 0 }: wire.AckAllQueueMessagesResponse) =>
    JSON.stringify({ affected_messages: affectedMessages }),
};

function subscription(subscribeType: number, { query }: RouteInput): wire.Subscribe {
  const group = query.get('group') ?? '';
  return { ...consumer(query), subscribeType, group, eventsStoreType: 0, eventsStoreValue: 0n };
}

/** A subscriber outside a group keeps its own position, which it sends back in `Last-Event-ID`. */
function storeSubscription(input: RouteInput): wire.Subscribe {
  const { query, lastEventId = '' } = input;
  const request = subscription(wire.SubscribeType.eventsStore, input);
  const { startAtSequence, startNewOnly } = wire.EventsStoreType;
  const isResumed = lastEventId !== '';
  return {
    ...request,
    group: request.group === '' ? privateGroup(input.uuid()) : request.group,
    eventsStoreType: isResumed
      ? startAtSequence
      : Number(wholeParameter(query, 'events_store_type', BigInt(startNewOnly))),
    eventsStoreValue: isResumed
      ? whole('Last-Event-ID', lastEventId) + 1n
      : wholeParameter(query, 'events_store_value', 0n),
  };
}

function frame(message: NativeContent, id: string | undefined, added?: object): string {
  const name = isCloudEvent(message) ? 'cloudevent' : 'message';
  return `event: ${name}\ndata: ${messageJson(message, id, added)}\n\n`;
}

const subscribeToEvents: StreamRoute = {
  verb: 'GET',
  operation: 'SubscribeToEvents',
  request: (input) => subscription(wire.SubscribeType.events, input),
  frame: (event: wire.EventReceive) => frame(event, event.eventId),
};

const subscribeToStore: StreamRoute = {
  ...subscribeToEvents,
  request: storeSubscription,
  frame: (event: wire.EventReceive) => `id: ${event.sequence ?? 0}\n${frame(event, event.eventId)}`,
};

function subscribeToRequests(subscribeType: number): StreamRoute {
  return {
    verb: 'GET',
    operation: 'SubscribeToRequests',
    request: (input) => subscription(subscribeType, input),
    frame: (request: wire.OutgoingRequest) =>
      frame(request, request.requestId, {
        _kubemq_request_id: request.requestId,
        _kubemq_reply_channel: request.replyChannel,
      }),
  };
}

export const CLOUD_EVENT_ROUTES: ReadonlyMap<string, PostRoute | StreamRoute> = new Map(
  Object.entries({
    '/ce/send/event': sendEvent(false),
    '/ce/send/event-store': sendEvent(true),
    '/ce/send/command': sendRequest(RequestType.command, 202),
    '/ce/send/query': sendRequest(RequestType.query, 200),
    '/ce/send/response': sendResponse,
    '/ce/queue/send': sendToQueue,
    '/ce/queue/receive': receive,
    '/ce/queue/ack_all': acknowledgeAll,
    '/ce/subscribe/events': subscribeToEvents,
    '/ce/subscribe/events-store': subscribeToStore,
    '/ce/subscribe/commands': subscribeToRequests(wire.SubscribeType.commands),
    '/ce/subscribe/queries': subscribeToRequests(wire.SubscribeType.queries),
  }),
);
