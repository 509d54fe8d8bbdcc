import * as v from 'valibot';
import {
  declarationsSetting,
  inDev,
  listSetting,
  optionalPortSetting,
  switchSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { filledText, oneOf, structure, textLike } from '../../input/schemas/shapes.ts';
import { queueDefinition, RIGHTS, subscriptionDefinition, topicDefinition } from './entities/definitions.ts';

export const DEFAULT_PORT = 5300;

const sharedAccessKey = structure({
  name: textLike(/^[\w.-]{1,256}$/, 'up to 256 letters, digits, dots, underscores and hyphens'),
  key: filledText,
  rights: v.optional(v.array(oneOf(RIGHTS))),
});

const serviceBus = v.object({
  enable: inDev(switchSetting('Serve Azure Service Bus.'), true),
  port: optionalPortSetting(
    DEFAULT_PORT,
    'Port of Service Bus, for AMQP 1.0, WebSockets and the management API.',
  ),
  keys: listSetting(
    sharedAccessKey,
    'Shared access keys of the namespace, each with `name`, `key` and `rights` (default: Send, Listen and Manage). If there is one, every ' +
      'client of Service Bus and of the AMQP port must log in. They do not protect the other ports; that needs AUTHENTICATION_ENABLE.',
    { secret: true },
  ),
  maxConnections: wholeSetting([1], 5_000, 'Open connections on each port. Further ones are closed.'),
  maxEntities: wholeSetting([1], 10_000, 'Queues and topics together.'),
  maxSubscriptions: wholeSetting(
    [1],
    50_000,
    'Subscriptions of all topics together. One topic can have 2,000.',
  ),
  maxMessageKilobytes: wholeSetting(
    [1, 102_400],
    256,
    'Size of one message, for entities without their own `maxMessageSizeInKilobytes`.',
  ),
  queues: declarationsSetting(queueDefinition, 'The declared queues.'),
  topics: declarationsSetting(topicDefinition, 'The declared topics.'),
  subscriptions: declarationsSetting(subscriptionDefinition, 'The declared subscriptions, with their rules.'),
});

export const settings = v.object({ connectors: v.object({ serviceBus }) });

export type ServiceBusConfig = v.InferOutput<typeof serviceBus>;
