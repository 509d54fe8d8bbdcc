import { channelNameProblem } from '../../core/channel-name.ts';
import { patternProblem } from '../../core/live/subject-trie.ts';
import { TEXTS } from './error-texts.ts';
import { NATIVE_LIMITS } from './limits.ts';
import { RequestType } from './live-mapping.ts';
import {
  EventsStoreType,
  StreamRequestType,
  SubscribeType,
  type AckAllQueueMessagesRequest,
  type Event,
  type QueueMessage,
  type QueueMessagePolicy,
  type QueuesDownstreamRequest,
  type ReceiveQueueMessagesRequest,
  type Request,
  type Response,
  type StreamQueueMessagesRequest,
  type Subscribe,
} from './wire/messages.ts';

/**
 * KubeMQ's validation of requests. Each function returns the text of the first problem, in KubeMQ's
 * order of checks, or undefined. Names are checked more strictly than in KubeMQ, in ways that no
 * client relies on: all white space, control characters and `;` are refused too.
 */
type Problem = string | undefined;

const within = (value: number, max: number): boolean => value >= 0 && value <= max;

function isEmpty(message: { readonly metadata: string; readonly body: Uint8Array }): boolean {
  return message.metadata === '' && message.body.byteLength === 0;
}

/** Events and requests have a text for each problem of a name. */
export function channelProblem(name: string, wildcardsAllowed = false): Problem {
  if (name === '') return TEXTS.channelEmpty;
  if (name.endsWith('.')) return TEXTS.trailingDot;
  if (/\s/u.test(name)) return TEXTS.whiteSpace;
  if (/[*>]/.test(name)) return wildcardsAllowed ? patternProblem(name) : TEXTS.wildcards;
  return channelNameProblem(name);
}

/** Queues have one text for every invalid name. */
export function queueNameProblem(name: string): Problem {
  return channelNameProblem(name) === undefined ? undefined : TEXTS.queueName;
}

export function eventProblem(event: Event): Problem {
  if (event.clientId === '') return TEXTS.clientId;
  const problem = channelProblem(event.channel);
  if (problem !== undefined) return problem;
  return isEmpty(event) ? TEXTS.messageEmpty : undefined;
}

/** Validates any kind of subscription. Its type is checked first. */
export function subscribeProblem(subscribe: Subscribe, types: readonly number[]): Problem {
  if (!types.includes(subscribe.subscribeType)) return TEXTS.subscribeType;
  switch (subscribe.subscribeType) {
    case SubscribeType.events:
      return eventsSubscriptionProblem(subscribe);
    case SubscribeType.eventsStore:
      return storeSubscriptionProblem(subscribe);
    default:
      return subscribe.clientId === '' ? TEXTS.clientId : channelProblem(subscribe.channel);
  }
}

export function requestProblem(request: Request): Problem {
  const { requestType } = request;
  if (requestType !== RequestType.command && requestType !== RequestType.query) return TEXTS.requestType;
  if (request.clientId === '') return TEXTS.clientId;
  const problem = channelProblem(request.channel);
  if (problem !== undefined) return problem;
  if (isEmpty(request)) return TEXTS.requestEmpty;
  if (request.timeoutMs <= 0) return TEXTS.requestTimeoutValue;
  const isCached = requestType === RequestType.query && request.cacheKey !== '';
  return isCached && request.cacheTtlSeconds <= 0 ? TEXTS.cacheTtl : undefined;
}

export function responseProblem(response: Response): Problem {
  if (response.clientId === '') return TEXTS.clientId;
  return channelProblem(response.replyChannel) ?? (response.requestId === '' ? TEXTS.requestId : undefined);
}

function storeSubscriptionProblem(subscribe: Subscribe): Problem {
  if (subscribe.clientId === '') return TEXTS.clientId;
  const problem = channelProblem(subscribe.channel);
  if (problem !== undefined) return problem;
  const isPositive = subscribe.eventsStoreValue > 0n;
  switch (subscribe.eventsStoreType) {
    case EventsStoreType.startNewOnly:
    case EventsStoreType.startFromFirst:
    case EventsStoreType.startFromLast:
      return undefined;
    case EventsStoreType.startAtSequence:
      return isPositive ? undefined : TEXTS.startSequence;
    case EventsStoreType.startAtTime:
      return isPositive ? undefined : TEXTS.startTime;
    case EventsStoreType.startAtTimeDelta:
      return isPositive ? undefined : TEXTS.startTimeDelta;
    default:
      return TEXTS.subscriptionType;
  }
}

function eventsSubscriptionProblem(subscribe: Subscribe): Problem {
  if (subscribe.clientId === '') return TEXTS.clientId;
  const problem = channelProblem(subscribe.channel, true);
  if (problem !== undefined) return problem;
  return subscribe.eventsStoreType === EventsStoreType.undefined ? undefined : TEXTS.notEventStore;
}

export function queueMessageProblem(message: QueueMessage): Problem {
  if (message.clientId === '') return TEXTS.clientId;
  const problem = queueNameProblem(message.channel);
  if (problem !== undefined) return problem;
  if (isEmpty(message)) return TEXTS.messageEmpty;
  return message.policy === undefined ? undefined : policyProblem(message.policy);
}

function policyProblem(policy: QueueMessagePolicy): Problem {
  if (!within(policy.expirationSeconds, NATIVE_LIMITS.expirationSecondsMax)) return TEXTS.expiration;
  if (!within(policy.maxReceiveCount, NATIVE_LIMITS.receiveCountMax)) return TEXTS.maxReceiveCount;
  if (!within(policy.delaySeconds, NATIVE_LIMITS.delaySecondsMax)) return TEXTS.delay;
  return policy.maxReceiveQueue === '' ? undefined : queueNameProblem(policy.maxReceiveQueue);
}

export function receiveProblem(request: ReceiveQueueMessagesRequest): Problem {
  const problem = consumerProblem(request);
  if (problem !== undefined) return problem;
  const count = request.maxNumberOfMessages;
  if (count < 1 || count > NATIVE_LIMITS.messagesPerReceiveMax) return TEXTS.maxMessages;
  return waitProblem(request.waitTimeSeconds);
}

export function ackAllProblem(request: AckAllQueueMessagesRequest): Problem {
  return consumerProblem(request) ?? waitProblem(request.waitTimeSeconds);
}

export function getProblem(request: QueuesDownstreamRequest): Problem {
  return consumerProblem(request);
}

/**
 * Validates a request of a StreamQueueMessage stream, before the stream's state is checked. Only a
 * receive needs a client id: clients settle with the id of the message's sender, which another
 * protocol's message may lack.
 */
export function streamRequestProblem(request: StreamQueueMessagesRequest): Problem {
  switch (request.requestType) {
    case StreamRequestType.receiveMessage:
      return (
        consumerProblem(request) ??
        visibilityProblem(request.visibilitySeconds) ??
        waitProblem(request.waitTimeSeconds)
      );
    case StreamRequestType.ackMessage:
    case StreamRequestType.rejectMessage:
      return request.refSequence === 0 ? TEXTS.ackSequence : undefined;
    case StreamRequestType.modifyVisibility:
      return visibilityProblem(request.visibilitySeconds);
    case StreamRequestType.resendMessage:
      return queueNameProblem(request.channel);
    case StreamRequestType.sendModifiedMessage:
      if (request.modifiedMessage === undefined) return TEXTS.queueMessage;
      return queueMessageProblem(request.modifiedMessage);
    default:
      return TEXTS.streamRequestType;
  }
}

function consumerProblem(request: { readonly clientId: string; readonly channel: string }): Problem {
  return request.clientId === '' ? TEXTS.clientId : queueNameProblem(request.channel);
}

function waitProblem(seconds: number): Problem {
  return within(seconds, NATIVE_LIMITS.waitSecondsMax) ? undefined : TEXTS.waitTimeout;
}

function visibilityProblem(seconds: number): Problem {
  return within(seconds, NATIVE_LIMITS.visibilitySecondsMax) ? undefined : TEXTS.visibility;
}
