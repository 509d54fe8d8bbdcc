/* Every option that the product declares, as `kind path.of.field` or `setting VARIABLE`. The model reads none of this code. */
import { settingsSchema } from '../../../src/app/settings.ts';
import { DELAYED_RETRY_KEYS } from '../../../src/connectors/amqp/mapping/delayed-retry.ts';
import { EFFECTIVE } from '../../../src/connectors/amqp/mapping/ignored-settings.ts';
import { KEYS as SHOVEL_KEYS } from '../../../src/connectors/amqp/shovels/plan.ts';
import { SUBSCRIPTION_FORM, TOPIC_FORM } from '../../../src/connectors/gcp/declared/schema.ts';
import { GROUP_SETTINGS } from '../../../src/connectors/kafka/groups/group-settings.ts';
import { TOPIC_SETTINGS } from '../../../src/connectors/kafka/topics/topic-settings.ts';
import {
  PROPERTY_NAMES,
  type AttributeType,
  type PortableMessage,
} from '../../../src/connectors/kit/portable/message.ts';
import type { ResourceManager } from '../../../src/connectors/kit/resources/resource-manager.ts';
import type { StoredMessage } from '../../../src/core/message.ts';
import { formOf, type Form } from '../../../src/input/files/form.ts';
import { settingsOf } from '../../../src/ops/config/setting.ts';

const SETTINGS = settingsOf(settingsSchema);
const BY_KEY = new Map(SETTINGS.map(({ key, environment }) => [`setting ${key}`, `setting ${environment}`]));

/** A configuration file names a setting by its key, and the lists here by its variable. */
export const withVariableName = (option: string): string => BY_KEY.get(option) ?? option;

/** Types do not exist at run time, so the compiler keeps these lists whole. */
const keysOf = <Key extends string>(table: Record<Key, true>): string[] => Object.keys(table);
const under = (prefix: string, names: Iterable<string>): string[] =>
  Array.from(names, (name) => prefix + name);

export function pathsIn(form: Form): string[] {
  if (typeof form === 'string' || 'choices' in form) return [];
  if ('items' in form) return pathsIn(form.items);
  const { fields } = form;
  const isSecondSpelling = (name: string): boolean =>
    name.includes('_') && name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()) in fields;
  return Object.entries(fields).flatMap(([name, inner]) =>
    isSecondSpelling(name) ? [] : [name, ...under(`${name}.`, pathsIn(inner))],
  );
}

/** What a kind's schema leaves open, and what is not a kind. */
const FURTHER: Readonly<Record<string, readonly string[]>> = {
  'amqp-queue': under('arguments.', [...EFFECTIVE['queue argument'], ...under('x-', DELAYED_RETRY_KEYS)]),
  'amqp-exchange': under('arguments.', EFFECTIVE['exchange argument']),
  'amqp-policy': under('definition.', EFFECTIVE['policy key']),
  'amqp-shovel': under('value.', Object.keys(SHOVEL_KEYS)),
  'kafka-group': under('configs.', GROUP_SETTINGS.settings.keys()),
  'kafka-topic': under('configs.', TOPIC_SETTINGS.keys()),
  'pubsub-topic': pathsIn(TOPIC_FORM),
  'pubsub-subscription': pathsIn(SUBSCRIPTION_FORM),
  setting: SETTINGS.map(({ environment }) => environment),
  message: [
    ...keysOf<keyof PortableMessage>({
      body: true,
      key: true,
      attributes: true,
      properties: true,
      correlationData: true,
      isTransient: true,
      time: true,
      partition: true,
      own: true,
    }),
    ...under(
      'attributes.',
      keysOf<AttributeType>({ integer: true, number: true, boolean: true, binary: true }),
    ),
    ...under('properties.', PROPERTY_NAMES),
    ...under(
      'policy.',
      keysOf<keyof StoredMessage['policy']>({
        delayMs: true,
        dueAt: true,
        expirationMs: true,
        maxReceiveCount: true,
        maxReceiveQueue: true,
      }),
    ),
  ],
};

export function declaredOptions(manager: ResourceManager): Set<string> {
  const ofKinds = manager.kinds.flatMap((kind) => {
    const { description, operations } = manager.collection(kind);
    const described = description.fields
      .flatMap(({ path, parts = [] }) => [path, ...parts.map((part) => [...path, ...part.path])])
      .map((path) => path.join('.'));
    return [
      kind,
      ...under(`${kind} `, [...described, ...(operations ? pathsIn(formOf(operations.schema)) : [])]),
    ];
  });
  return new Set([
    ...ofKinds,
    ...Object.entries(FURTHER).flatMap(([kind, paths]) => under(`${kind} `, paths)),
  ]);
}

/** These change through their protocol's own API. */
const CHANGED_ELSEWHERE = ['amqp-policy', 'kafka-group'];

/** The options that can change while their resource exists. */
export function changeableOptions(manager: ResourceManager): string[] {
  const updatable = manager.kinds.filter((kind) => manager.collection(kind).operations?.update !== undefined);
  const fixed = updatable.flatMap((kind) =>
    manager
      .collection(kind)
      .description.fields.flatMap(({ path, fixed }) => (fixed ? `${kind} ${path.join('.')}` : [])),
  );
  return [...declaredOptions(manager)].filter((option) => {
    const [kind, path] = option.split(' ');
    return (
      path !== undefined && [...updatable, ...CHANGED_ELSEWHERE].includes(kind!) && !fixed.includes(option)
    );
  });
}
