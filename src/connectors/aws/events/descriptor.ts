import type { ChannelPrefix } from '../../kit/channel-prefixes.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { ProtocolDescription } from '../../kit/presentation.ts';

/* EventBridge's part of the connector's descriptor. Every process loads it, so it imports no code. */

export const EVENTBRIDGE: ProtocolDescription = {
  name: 'eventbridge',
  title: 'EventBridge',
  color: '#b0489f',
  kinds: [
    {
      kind: 'eventbridge-bus',
      list: 'topics',
      sendOptions: [],
      sendProperties: [
        { name: 'Source', label: 'Source', help: 'Default: polymq.' },
        { name: 'DetailType', label: 'Detail type', help: 'Default: Message. The body is the detail.' },
      ],
      subscribe: { kind: 'eventbridge-rule', button: 'Add rule', countLabel: 'Rules', fields: { bus: 'id' } },
    },
    {
      kind: 'eventbridge-archive',
      list: 'topics',
      tab: 'Event archives',
      shortTitle: 'Event archive',
      sendOptions: [],
      subscribe: null,
    },
    {
      kind: 'eventbridge-rule',
      list: 'routing',
      tab: 'Event rules',
      from: ['bus'],
      to: ['queue', 'topic', 'function', 'bus', 'apiDestination', 'arn'].map((field) => `targets.0.${field}`),
      filter: ['pattern', 'schedule'],
    },
    {
      kind: 'eventbridge-destination',
      list: 'routing',
      tab: 'API destinations',
      from: [],
      to: ['url'],
      filter: [],
    },
  ],
};

export const EVENT_PREFIXES: readonly ChannelPrefix[] = [
  {
    prefix: 'eventbridge.',
    kind: 'eventbridge-bus',
    type: 'EventBridge bus',
    messagingSystem: 'aws_eventbridge',
    ownedWith: { registryKind: 'aws.event-bus', keyOf: (name) => name.replace(/~to~.*/, '') },
    quotaNamesOf: (channel) => [channel, channel.replace(/~to~.*/, '')],
  },
  {
    prefix: 'eventbridge-archive.',
    kind: 'eventbridge-archive',
    type: 'EventBridge archive',
    ownedWith: { registryKind: 'aws.event-archive', keyOf: (name) => name },
    feeds: {
      registryKind: 'aws.event-archive',
      read: ({ key, value }) => ({
        queue: `eventbridge-archive.${key}` as ChannelName,
        topics: [`eventbridge.${(value as { readonly bus: string }).bus}`],
      }),
    },
  },
];
