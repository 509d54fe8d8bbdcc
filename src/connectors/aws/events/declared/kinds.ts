import { ADVANCED, field, KEY_FIELD, type KindDescription } from '../../../kit/resources/resource-kinds.ts';

const protocolName = 'Amazon EventBridge';
const FIXED = { ...ADVANCED, fixed: true };

const description = field('description', 'text', 'A text for people.', ADVANCED);
const tags = field('tags', 'map', 'Names and values of your own.', ADVANCED);
const bus = field('bus', 'text', 'The event bus.', { ...KEY_FIELD, references: 'eventbridge-bus' });
const namespaceFields = [
  field('region', 'text', 'With namespaces: the region to create it in.', FIXED),
  field('accountId', 'text', 'With namespaces: the account to create it in.', FIXED),
];

export const EVENT_BUS: KindDescription = {
  protocolName,
  type: 'EventBridge bus',
  role: 'topic',
  linksTo: [],
  fields: [
    field('name', 'text', 'Up to 256 letters, digits, dots, hyphens and underscores.', KEY_FIELD),
    description,
    tags,
    ...namespaceFields,
  ],
};

export const EVENT_RULE: KindDescription = {
  protocolName,
  type: 'EventBridge rule',
  role: 'route',
  linksTo: ['eventbridge-bus', 'eventbridge-archive', 'eventbridge-destination', 'sqs-queue', 'sns-topic'],
  subscribesTo: 'eventbridge-bus',
  deliversToTargets: true,
  fields: [
    bus,
    field('name', 'text', 'Up to 64 letters, digits, dots, hyphens and underscores.', KEY_FIELD),
    field('pattern', 'json', 'The events to match, such as {"source":["shop"]}.'),
    field('schedule', 'text', 'On the default bus: rate(5 minutes) or cron(0 9 * * ? *).'),
    field(
      'targets',
      'json',
      'Up to five, such as [{"queue":"orders"}]. Each has a queue, topic, function, bus, apiDestination or arn.',
    ),
    field('enabled', 'boolean', 'A disabled rule matches no event.', { default: true }),
    description,
    tags,
  ],
};

export const EVENT_ARCHIVE: KindDescription = {
  protocolName,
  type: 'EventBridge archive',
  role: 'topic',
  sources: [],
  linksTo: [],
  fields: [
    field('name', 'text', 'Up to 48 letters, digits, dots, hyphens and underscores.', KEY_FIELD),
    bus,
    field('pattern', 'json', 'The events to keep. Without a pattern, all are kept.'),
    field('retentionDays', 'number', 'How long events are kept. 0 keeps them for ever.', {
      min: 0,
      unit: 'days',
      default: 0,
    }),
    description,
  ],
};

export const API_DESTINATION: KindDescription = {
  protocolName,
  type: 'API destination',
  role: 'route',
  linksTo: ['eventbridge-destination'],
  sources: [],
  fields: [
    field('name', 'text', 'Up to 64 letters, digits, dots, hyphens and underscores.', KEY_FIELD),
    field('url', 'text', 'The HTTP endpoint. Each * is replaced by one of a target’s path values.'),
    field('method', 'choice', 'The HTTP method.', {
      choices: ['POST', 'PUT', 'PATCH', 'DELETE', 'GET', 'HEAD', 'OPTIONS'],
      default: 'POST',
    }),
    field('ratePerSecond', 'number', 'The most requests in a second.', { min: 1, default: 300 }),
    field(
      'auth',
      'json',
      'Its connection, such as {"apiKey":{"name":"x-key","value":"…"}}, or basic or oauth. It is never shown again.',
    ),
    description,
    ...namespaceFields,
  ],
};
