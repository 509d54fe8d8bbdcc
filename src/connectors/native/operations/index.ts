import type { BidiCall } from '../../../transport/grpc/service-calls.ts';
import { CONFIRMED_EVENTS, sharingBytes, streaming, type Operation, unary } from '../grpc/operation.ts';
import * as wire from '../wire/messages.ts';
import { ackAllQueueMessages } from './ack-all-queue-messages.ts';
import { ping } from './ping.ts';
import { queuesDownstream } from './queues-downstream.ts';
import { queuesInfo } from './queues-info.ts';
import { queuesUpstream } from './queues-upstream.ts';
import { receiveQueueMessages } from './receive-queue-messages.ts';
import { sendEvent } from './send-event.ts';
import { sendEventsStream } from './send-events-stream.ts';
import { sendQueueMessage } from './send-queue-message.ts';
import { sendQueueMessagesBatch } from './send-queue-messages-batch.ts';
import { sendRequest } from './send-request.ts';
import { sendResponse } from './send-response.ts';
import { streamQueueMessage } from './stream-queue-message.ts';
import { subscribeToEvents } from './subscribe-to-events.ts';
import { subscribeToRequests } from './subscribe-to-requests.ts';
import type { NativeMethod } from '../rights.ts';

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
