import { ContentError } from '../../../input/files/problem.ts';
import { asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import type { Plan } from './plan.ts';
import { fieldsOf, refuseMisplacedRule, declaredRule } from './rules.ts';

/** An object of the file. The emulator ignores the case of keys. */
interface Item {
  readonly place: string;
  readonly name: string;
  readonly fields: ReadonlyMap<string, unknown>;
}

/** Reads the Config.json of Microsoft's emulator. Throws ContentError. */
export function importEmulatorConfig(file: Table, plan: Plan): void {
  const itemOf = (place: string, value: unknown, keys: readonly string[], mayHaveFilter = false): Item => {
    if (!isTable(value)) throw new ContentError(`${place} must be an object`);
    const fields = fieldsOf(value);
    for (const key of Object.keys(value).filter((one) => !keys.includes(one.toLowerCase()))) {
      if (mayHaveFilter) refuseMisplacedRule(place, key);
      plan.skip(`${place}.${key}`, 'unknown key');
    }
    return { place, name: asText(fields.get('name')) ?? '', fields };
  };
  const listIn = ({ place, fields }: Item, key: string, ...keys: readonly string[]): Item[] => {
    const list = fields.get(key.toLowerCase()) ?? [];
    if (!Array.isArray(list)) throw new ContentError(`${place}.${key} must be a list`);
    return list.map((value: unknown, index) => {
      const name = isTable(value) ? asText(fieldsOf(value).get('name')) : undefined;
      const label = `${/^(Rules|Subscriptions)$/.test(key) ? `${place}.` : ''}${key}[${name ?? index}]`;
      if (name === undefined && key !== 'Namespaces') throw new ContentError(`${label} has no Name`);
      return itemOf(label, value, ['name', ...keys], key !== 'Namespaces' && key !== 'Queues');
    });
  };
  const propertiesOf = ({ place, fields }: Item): Table => {
    const properties = fields.get('properties') ?? {};
    if (!isTable(properties)) throw new ContentError(`${place}.Properties must be an object`);
    for (const key of Object.keys(properties)) refuseMisplacedRule(`${place}.Properties`, key);
    return properties;
  };
  const config = itemOf('UserConfig', fieldsOf(file).get('userconfig'), ['namespaces', 'logging']);
  for (const namespace of listIn(config, 'Namespaces', 'queues', 'topics')) {
    plan.namespace = namespace.name || namespace.place;
    for (const queue of listIn(namespace, 'Queues', 'properties'))
      plan.entity(queue.place, 'queue', { name: queue.name }, propertiesOf(queue));
    for (const topic of listIn(namespace, 'Topics', 'properties', 'subscriptions')) {
      plan.entity(topic.place, 'topic', { name: topic.name }, propertiesOf(topic));
      for (const one of listIn(topic, 'Subscriptions', 'properties', 'rules')) {
        plan.entity(one.place, 'subscription', { name: one.name, topic: topic.name }, propertiesOf(one));
        for (const { place, name, fields } of listIn(one, 'Rules', 'properties'))
          plan.rule(place, topic.name, one.name, declaredRule(place, name, fields.get('properties')));
      }
    }
  }
}
