// Turns the definition of a queue, topic or subscription into the changes of its entity.
import type { Clock } from '../../../base/clock.ts';
import type { Authority } from '../../../core/access/authority.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { FixedFields } from '../../kit/declared/declared-kinds.ts';
import { isSameState } from '../../kit/declared/states.ts';
import type { ClearedFields } from '../../kit/resources/cleared-fields.ts';
import type { Definition } from '../../kit/resources/resources.ts';
import { FIXED_SETTINGS } from '../entities/checks.ts';
import type { RuleDefinition } from '../entities/definitions.ts';
import type { Entities, EntityChanges } from '../entities/entities.ts';
import { DEFAULT_SETTINGS, requireEntity, subscriptionPath, type Entity } from '../entities/entity.ts';
import { checkRules } from '../entities/rule-lists.ts';
import { defaultRule, type Rule } from '../rules/rule.ts';
import { entityState } from './entity-state.ts';
import { ruleOf } from './rule-definitions.ts';

export interface EntityDefinition extends Definition {
  readonly name: string;
  readonly topic?: string;
  readonly rules?: readonly RuleDefinition[] | undefined;
}

/** What comes before the path in an entity's URL. Its host is ignored. */
const ENDPOINT = /^[a-z]+:\/\/[^/]*\/(?=.)/i;

export function pathOf({ topic, name }: EntityDefinition): string {
  return topic === undefined ? name : subscriptionPath(topic, name);
}

/** Sets what the definition lists. A forwarding target may be a URL, as the SDKs show it. */
export function changesOf(definition: EntityDefinition, now: number): EntityChanges {
  const settings = Object.entries(definition)
    .filter(([name, value]) => name in DEFAULT_SETTINGS && value !== undefined)
    .map(([name, value]): [string, unknown] => [
      name,
      name.startsWith('forward') && typeof value === 'string' ? value.replace(ENDPOINT, '') : value,
    ]);
  return {
    settings: Object.fromEntries(settings),
    rules: definition.rules?.map((rule) => ruleOf(rule, now)),
  };
}

/** Sets what the definition lists, and returns what is cleared to its default. */
export function changesWithDefaults(
  definition: EntityDefinition,
  cleared: ClearedFields,
  now: number,
): EntityChanges {
  const { settings, rules } = changesOf(definition, now);
  const defaults = Object.entries(DEFAULT_SETTINGS).filter(([name]) => cleared.has(name));
  return {
    settings: { ...Object.fromEntries(defaults), ...settings },
    rules: cleared.has('rules') ? [defaultRule(now)] : rules,
  };
}

/**
 * Sets what the definition lists, and returns everything else to its default. The entity's own keys stay, because no definition can have
 * any.
 */
export async function conformEntity(
  {
    registry,
    clock,
    entities,
  }: { readonly registry: RegistryView; readonly clock: Clock; readonly entities: Entities },
  client: Authority,
  path: string,
  definition: EntityDefinition,
): Promise<void> {
  const listed = changesOf(definition, clock.now());
  const wantedFor = (entity: Entity): Pick<Entity, 'kind' | 'settings' | 'rules'> => {
    const { kind, settings: current } = entity;
    const settings = {
      ...DEFAULT_SETTINGS,
      ...listed.settings,
      authorizationRules: current.authorizationRules,
    };
    const fixed = FIXED_SETTINGS.filter((name) => settings[name] !== current[name]);
    if (fixed.length > 0) throw new FixedFields(fixed);
    const rules = kind === 'subscription' ? (listed.rules ?? [defaultRule(clock.now())]) : [];
    return { kind, settings, rules: keepingUnchanged(entity.rules, rules) };
  };
  const entity = requireEntity(registry, path);
  const wanted = wantedFor(entity);
  checkRules(entity.path, wanted.rules, entity.rules);
  if (!isSameState(entityState(wanted), entityState(entity))) await entities.update(client, path, wantedFor);
}

/** An unchanged rule keeps its time of creation. An unchanged list stays the same object, so that it needs no right to the topic. */
function keepingUnchanged(current: readonly Rule[], wanted: readonly Rule[]): readonly Rule[] {
  const byName = new Map(current.map((rule) => [rule.name, rule]));
  const rules = wanted.map((rule) => {
    const old = byName.get(rule.name);
    return old !== undefined && isSameState({ ...rule, createdAt: old.createdAt }, old) ? old : rule;
  });
  return rules.length === current.length && rules.every((rule, i) => rule === current[i]) ? current : rules;
}
