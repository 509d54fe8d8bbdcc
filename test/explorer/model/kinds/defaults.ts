/* Every third resource spells out its defaults, which must mean the same as leaving them out. */
import type { Resource } from '../../script.ts';
import type { Kind } from '../model.ts';

type Table = Readonly<Record<string, unknown>>;

const DEFAULTS: Readonly<Record<string, (self: Resource) => Table>> = {
  'amqp-exchange': () => ({ durable: true, autoDelete: false, internal: false }),
  'amqp-queue': ({ usesPolicy }) => ({
    durable: true,
    autoDelete: false,
    // An argument would win over the policy.
    arguments: { 'x-single-active-consumer': false, 'x-overflow': usesPolicy ? undefined : 'drop-head' },
  }),
  'amqp-shovel': () => ({ value: { 'ack-mode': 'on-confirm', 'src-delete-after': 'never' } }),
  'pubsub-subscription': () => ({ enableMessageOrdering: false, retainAckedMessages: false }),
  route: () => ({ keepTypes: false, encode: false, decode: false, standardJson: false }),
  'scheduler-schedule': () => ({ deleteAfterCompletion: false }),
  'servicebus-queue': () => ({ requiresSession: false, requiresDuplicateDetection: false }),
  'servicebus-subscription': () => ({ requiresSession: false }),
  'servicebus-topic': () => ({ requiresDuplicateDetection: false }),
  'sns-topic': ({ isGrouped }) => ({
    attributes: isGrouped ? { ContentBasedDeduplication: false, FifoThroughputScope: 'Topic' } : {},
  }),
  'sqs-queue': ({ isGrouped }) => ({
    attributes: isGrouped ? { ContentBasedDeduplication: false, DeduplicationScope: 'queue' } : {},
  }),
};

function fill(given: Table, defaults: Table): Table {
  const filled = Object.entries(defaults).map(([name, value]) => [
    name,
    typeof value === 'object' ? fill(given[name] as Table, value as Table) : (given[name] ?? value),
  ]);
  return { ...given, ...Object.fromEntries(filled) };
}

export function withDefaults(kinds: Readonly<Record<string, Kind>>): Record<string, Kind> {
  const changed = Object.entries(DEFAULTS).map(([name, defaultsOf]): [string, Kind] => {
    const kind = kinds[name]!;
    const define: Kind['define'] = (self, model) => {
      const given = kind.define!(self, model) as Table;
      return Number(/_(\d+)/.exec(self.name)![1]) % 3 === 1 ? fill(given, defaultsOf(self)) : given;
    };
    return [name, { ...kind, define }];
  });
  return { ...kinds, ...Object.fromEntries(changed) };
}
