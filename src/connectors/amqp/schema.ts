import * as v from 'valibot';
import { writtenAs, type Form } from '../../input/files/form.ts';
import { declarationsSetting, listSetting } from '../../input/schemas/settings.ts';
import { filledText, oneOf, structure, tableOf } from '../../input/schemas/shapes.ts';

/** Like RabbitMQ, the broker accepts arguments that it does not know, so a misspelt one is only a warning. */
const argumentsWith = (fields: Readonly<Record<string, Form>>): Form => ({
  fields,
  others: 'any',
  misspelt: 'warning',
});
const choice = (...choices: readonly string[]): Form => ({ choices, isOpen: true });

export const EXCHANGE_TYPE = choice(
  'direct',
  'fanout',
  'topic',
  'headers',
  'x-consistent-hash',
  'x-modulus-hash',
  'x-delayed-message',
);

export const EXCHANGE_ARGUMENTS = argumentsWith({
  'alternate-exchange': 'text',
  'x-delayed-type': EXCHANGE_TYPE,
});

export const QUEUE_ARGUMENTS = argumentsWith({
  'x-consumer-timeout': 'number',
  'x-dead-letter-exchange': 'text',
  'x-dead-letter-routing-key': 'text',
  'x-delivery-limit': 'number',
  'x-expires': 'number',
  'x-group-header': 'text',
  'x-group-mode': choice('ordered', 'fair'),
  'x-max-age': 'text',
  'x-max-length': 'number',
  'x-max-length-bytes': 'number',
  'x-max-priority': 'number',
  'x-message-ttl': 'number',
  'x-overflow': choice('drop-head', 'reject-publish', 'reject-publish-dlx'),
  'x-queue-mode': choice('default', 'lazy'),
  'x-queue-type': choice('classic', 'quorum', 'stream'),
  'x-queue-version': 'number',
  'x-single-active-consumer': 'boolean',
  'x-stream-initial-offset': 'number',
  'x-stream-max-segment-size-bytes': 'number',
});

/** The other arguments of a binding are header values to match, whose types matter. */
export const BINDING_ARGUMENTS = argumentsWith({
  'x-match': choice('all', 'any', 'all-with-x', 'any-with-x'),
});

const vhost = v.optional(filledText, '/');
const table = (form: Form) => v.optional(writtenAs(tableOf(v.unknown()), form), {});
const yes = v.optional(v.boolean(), true);
const no = v.optional(v.boolean(), false);

export const exchangeDefinition = structure({
  name: filledText,
  vhost,
  type: v.optional(writtenAs(filledText, EXCHANGE_TYPE), 'direct'),
  durable: yes,
  autoDelete: no,
  internal: no,
  arguments: table(EXCHANGE_ARGUMENTS),
});

export const queueDefinition = structure({
  name: filledText,
  vhost,
  durable: yes,
  autoDelete: no,
  arguments: table(QUEUE_ARGUMENTS),
});

export const bindingDefinition = structure({
  source: filledText,
  destination: filledText,
  destinationType: v.optional(oneOf(['queue', 'exchange']), 'queue'),
  vhost,
  routingKey: v.optional(v.string(), ''),
  arguments: table(BINDING_ARGUMENTS),
});

export const inlineDefinitions = listSetting(
  tableOf(v.unknown()),
  'RabbitMQ definitions to [declare](reference/amqp.md#declare-definitions). Each entry has the sections of a definitions file, such as `users` ' +
    'and `policies`. `polymq import` writes them.',
  { declarations: true, secret: true },
);

export const declaredExchanges = declarationsSetting(
  exchangeDefinition,
  'Exchanges to declare. Each is a name, or has `name`, `vhost`, `type`, `durable`, `autoDelete`, ' +
    '`internal` and `arguments`.',
);

export const declaredQueues = declarationsSetting(
  queueDefinition,
  'Queues to declare. Each is a name, or has `name`, `vhost`, `durable`, `autoDelete` and ' + '`arguments`.',
);

export const declaredBindings = declarationsSetting(
  bindingDefinition,
  'Bindings to declare. Each has `source` and `destination`, and may have `destinationType` (`queue` ' +
    'or `exchange`), `vhost`, `routingKey` and `arguments`.',
);
