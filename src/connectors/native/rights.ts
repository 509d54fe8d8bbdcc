/**
 * What each operation needs, over gRPC, REST, WebSockets and CloudEvents. KubeMQ reports most refusals inside a response, and only after
 * it has validated the request, so the handlers make those checks.
 */
import type { ResourceKind } from '../../core/access/resource.ts';
import {
  FILTERED,
  ITEM_BY_ITEM,
  need,
  nothing,
  type Declaration,
  type Needs,
  type Right,
} from '../kit/access/declarations.ts';
import { subscribeProblem } from './rules.ts';
import {
  SubscribeType,
  type Event,
  type QueueMessage,
  type ReceiveQueueMessagesRequest,
  type Request,
  type Subscribe,
} from './wire/messages.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { RequestType } from './live-mapping.ts';

interface Named {
  readonly channel: string;
}

interface Channel extends Named {
  readonly kind: ResourceKind;
}

const onChannel =
  (right: Right): Needs<Channel> =>
  ({ kind, channel }) => [need(right, kind, channel)];
const toReceive: Needs<Named> = ({ channel }) => [need('read', 'queue', channel)];

/** The handler refuses an invalid request. A group's members share one subscription of the broker, so each is checked here. */
function toSubscribe(kinds: Readonly<Record<number, ResourceKind>>): Needs<Subscribe> {
  return (request) => {
    const kind = kinds[request.subscribeType];
    const isValid = kind !== undefined && subscribeProblem(request, [request.subscribeType]) === undefined;
    return [isValid && need('read', kind, request.channel)];
  };
}

const SEND_EVENTS = {
  needs: ITEM_BY_ITEM,
  each: { event: ({ store, channel }: Event) => [need('write', store ? 'log' : 'events', channel)] },
  audit: 'none',
} as const;

const SEND_MESSAGES = {
  needs: ITEM_BY_ITEM,
  each: {
    message: ({ channel, policy }: QueueMessage) => [
      need('write', 'queue', channel),
      policy !== undefined &&
        policy.maxReceiveCount > 0 &&
        policy.maxReceiveQueue !== '' &&
        need('write', 'queue', policy.maxReceiveQueue),
    ],
  },
  audit: 'none',
} as const;

const CONSUME = {
  needs: ITEM_BY_ITEM,
  each: {
    queue: toReceive,
    move: ({ from, to }: { readonly from: string; readonly to: string }) => [
      need('read', 'queue', from),
      need('write', 'queue', to),
    ],
  },
  audit: 'none',
} as const;

export const NATIVE_RIGHTS = {
  Ping: { needs: nothing('It comes before the login'), audit: 'none' },
  SendEvent: SEND_EVENTS,
  SendEventsStream: SEND_EVENTS,
  SendEventsStreamConfirmed: SEND_EVENTS,
  SubscribeToEvents: {
    needs: toSubscribe({ [SubscribeType.events]: 'events', [SubscribeType.eventsStore]: 'log' }),
    audit: 'none',
  },
  SubscribeToRequests: {
    needs: toSubscribe({ [SubscribeType.commands]: 'commands', [SubscribeType.queries]: 'queries' }),
    audit: 'none',
  },
  SendRequest: {
    needs: ITEM_BY_ITEM,
    each: {
      request: ({ requestType, channel }: Request) => [
        need('write', requestType === RequestType.command ? 'commands' : 'queries', channel),
      ],
    },
    audit: 'none',
  },
  SendResponse: {
    needs: nothing('Only a responder that has received the request knows its reply address'),
    audit: 'none',
  },
  SendQueueMessage: SEND_MESSAGES,
  SendQueueMessagesBatch: SEND_MESSAGES,
  QueuesUpstream: SEND_MESSAGES,
  StreamQueueMessage: CONSUME,
  QueuesDownstream: CONSUME,
  ReceiveQueueMessages: {
    needs: ITEM_BY_ITEM,
    each: { queue: toReceive },
    audit: 'read',
    detail: ({ isPeek, channel }: ReceiveQueueMessagesRequest) => (isPeek ? channel : undefined),
  },
  AckAllQueueMessages: { needs: ITEM_BY_ITEM, each: { queue: toReceive }, audit: 'effects' },
  QueuesInfo: { needs: FILTERED, audit: 'none' },
} satisfies Readonly<Record<string, Declaration<never>>>;

export type NativeMethod = keyof typeof NATIVE_RIGHTS;

/** The queries to the management channel. */
export const CHANNEL_RIGHTS = {
  'create-channel': {
    // A send would create it too.
    needs: ({ kind, channel }, client) => [
      !client.may({ kind, access: 'manage', channel: channel as ChannelName }) &&
        need('write', kind, channel),
    ],
    audit: 'effects',
  },
  'delete-channel': { needs: onChannel('manage'), audit: 'effects' },
  'list-channels': { needs: FILTERED, audit: 'none' },
} satisfies Readonly<Record<string, Declaration<Channel>>>;

/** The links of KubeMQ's AMQP 1.0. A dynamic node belongs to its connection, and needs no right. */
export const LINK_RIGHTS = {
  sender: { needs: onChannel('write'), audit: 'none' },
  receiver: { needs: onChannel('read'), audit: 'none' },
} satisfies Readonly<Record<string, Declaration<Channel>>>;
