import type { Call } from '../shared/calls/operation.ts';
import { listOf, structureOf, type Input } from '../shared/calls/input.ts';
import { busKeyOf, busWithKey, updateBus } from './buses.ts';
import { ARN, checked } from './constraints.ts';
import { TagKeyShape, TagValueShape } from '../models/gen/events.ts';
import { invalid } from '../shared/events-errors.ts';
import { DEFAULT_BUS, readEventsArn, ruleKey } from '../event-model/events/names.ts';
import { nameOfKey, prefixOfKey } from '../../kit/access/namespaces.ts';
import type { TagTable } from '../event-model/events/records.ts';
import { ruleWithKey, updateRule } from './rules.ts';

const TAGS_MAX = 50;

/** The tags of the parameter `Tags`, added to `existing`. */
export function readTags(input: Input, existing: TagTable = {}): TagTable {
  const given = checked(input, (the) =>
    listOf(input, 'Tags').map((item, i) => {
      const tag = the.within(structureOf(item, 'Tags'), `tags.${i + 1}.member`);
      return [tag.text('Key', TagKeyShape), tag.text('Value', TagValueShape)] as const;
    }),
  );
  const tags = { ...existing, ...Object.fromEntries(given) };
  if (Object.keys(tags).length > TAGS_MAX) throw invalid(`A resource can have at most ${TAGS_MAX} tags.`);
  return tags;
}

/** The bus or rule that `ResourceARN` names. */
export function taggedResource(call: Call): {
  readonly tags: TagTable;
  store(tags: TagTable): Promise<void>;
} {
  const { services } = call;
  const arn = checked(call.input, (the) => the.text('ResourceARN', ARN));
  const busKey = arn.startsWith('arn:') ? busKeyOf(services.config, arn) : undefined;
  if (busKey !== undefined) {
    const bus = busWithKey(call, busKey);
    return { tags: bus.value.tags, store: (tags) => updateBus(services, bus, { tags }) };
  }
  const key = ruleKeyOfArn(call, arn);
  if (key === undefined)
    throw invalid('Parameter ResourceARN is not valid. Reason: Only event buses and rules have tags.');
  const rule = ruleWithKey(call, key);
  return { tags: rule.value.tags, store: (tags) => updateRule(services, rule, { tags }) };
}

export function ruleKeyOfArn({ services }: Call, arn: string): string | undefined {
  const { type, key = '', rest } = readEventsArn(services.config, arn) ?? {};
  if (type !== 'rule' || key.includes(':')) return undefined;
  return rest === undefined ? ruleKey(prefixOfKey(key) + DEFAULT_BUS, nameOfKey(key)) : ruleKey(key, rest);
}
