import type { BidiCall } from '../../../transport/grpc/service-calls.js';
import { CONFIRMED_EVENTS, sharingBytes, streaming, type Operation, unary } from '../grpc/operation.js';
import * as wire from '../wire/messages.js';
import { ackAllQueueMessages } from './ack-all-queue-messages.js';
import { ping } from './ping.js';
import { queuesDownstream } from './queues-downstream.js';
import { queuesInfo } from './queues-info.js';
import { queuesUpstream } from './queues-upstream.js';
import { receiveQueueMessages } from './receive-queue-messages.js';
import { sendEvent } from './send-event.js';
import { sendEventsStream } from './send-events-stream.js';
import { sendQueueMessage } from './send-queue-message.js';
import { sendQueueMessagesBatch } from './send-queue-messages-batch.js';
import { sendRequest } from './send-request.js';
import { sendResponse } from './send-response.js';
import { streamQueueMessage } from './stream-queue-message.js';
import { subscribeToEvents } from './subscribe-to-events.js';
import { subscribeToRequests } from './subscribe-to-requests.js';
import type { NativeMethod } from '../rights.js';

/** The operations of the native API, by method name. */
export const NATIVE_OPERATIONS: Readonly<Record<string, Operation>> = {
  Ping: unary(wire.Empty, wire.PingResult, ping),
  SendEvent: unary(wire.Event, wire.Result, sendEvent),
  SendEventsStream: streaming('bidi', wire.Event, wire.Result, sendEventsStream),
  [CONFIRMED_EVENTS]: streaming(
    'bidi',
    wire.Event,
    wire.Result,
    (service, call: BidiCall<wire.Event, wire.Result>) =>
      sendEventsStream(service, call, { confirmLive: true }),
  ),
  SubscribeToEvents: streaming(
    'server-stream',
    wire.Subscribe,
    sharingBytes(wire.EventReceive),
    subscribeToEvents,
  ),
  SubscribeToRequests: streaming('server-stream', wire.Subscribe, wire.Request, subscribeToRequests),
  SendRequest: unary(wire.Request, wire.Response, sendRequest),
  SendResponse: unary(wire.Response, wire.Empty, sendResponse),
  SendQueueMessage: unary(wire.QueueMessage, wire.SendQueueMessageResult, sendQueueMessage),
  SendQueueMessagesBatch: unary(
    wire.QueueMessagesBatchRequest,
    wire.QueueMessagesBatchResponse,
    sendQueueMessagesBatch,
  ),
  ReceiveQueueMessages: unary(
    wire.ReceiveQueueMessagesRequest,
    wire.ReceiveQueueMessagesResponse,
    receiveQueueMessages,
  ),
  StreamQueueMessage: streaming(
    'bidi',
    wire.StreamQueueMessagesRequest,
    wire.StreamQueueMessagesResponse,
    streamQueueMessage,
  ),
  AckAllQueueMessages: unary(
    wire.AckAllQueueMessagesRequest,
    wire.AckAllQueueMessagesResponse,
    ackAllQueueMessages,
  ),
  QueuesDownstream: streaming(
    'bidi',
    wire.QueuesDownstreamRequest,
    wire.QueuesDownstreamResponse,
    queuesDownstream,
  ),
  QueuesUpstream: streaming('bidi', wire.QueuesUpstreamRequest, wire.QueuesUpstreamResponse, queuesUpstream),
  QueuesInfo: unary(wire.QueuesInfoRequest, wire.QueuesInfoResponse, queuesInfo),
} satisfies Record<NativeMethod, Operation>;
