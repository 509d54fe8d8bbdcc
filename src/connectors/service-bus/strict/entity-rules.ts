/** What Azure refuses of an entity. Only what a request changes is checked, so that stored entities stay usable. */
import type { RegistryIndex, RegistryView } from '../../../core/registry/types.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import {
  BY_KIND,
  findEntity,
  splitSubscriptionPath,
  type Entity,
  type EntityRecord,
  type EntitySettings,
} from '../entities/entity.ts';
import { compileRule } from '../rules/compile.ts';
import { DEFAULT_RULE_NAME, type Rule } from '../rules/rule.ts';
import { refusal } from './refusal.ts';
import { SERVICE_BUS_POINTS as POINTS } from './strict-points.ts';
import { ENTITY_KIND } from '../entities/names.ts';

const SIZES_MEGABYTES = [1, 2, 3, 4, 5, 10, 20, 40, 80].map((gigabytes) => gigabytes * 1024);
const PARTITIONED_ENTITIES_MAX = 100;
const FILTERS_PER_TOPIC_MAX = { sql: 2_000, correlation: 100_000 } as const;
const ACTION_STATEMENTS_MAX = 32;
const RULE_NAME = /^[\w.-]+$/;

const INVALID = refusal('com.microsoft:argument-error');
const OVER_QUOTA = refusal('amqp:resource-limit-exceeded');

type FilterKind = keyof typeof FILTERS_PER_TOPIC_MAX;

/** `before` is absent for a new entity. */
export function checkEntityStrictly(
  strict: StrictMode,
  registry: RegistryView,
  entity: Entity,
  before: Entity | undefined,
): void {
  checkSettings(strict, entity, before?.settings);
  if (before === undefined && entity.settings.enablePartitioning)
    checkPartitionedCount(strict, registry, entity);
  if (entity.rules === before?.rules) return;
  checkRules(strict, entity, before?.rules ?? []);
  for (const kind of ['sql', 'correlation'] as const) {
    const added = filterCount(entity.rules, kind) - filterCount(before?.rules ?? [], kind);
    if (added > 0) checkFilterCount(strict, registry, entity, { kind, added });
  }
}

function checkSettings(
  strict: StrictMode,
  { path, settings }: Entity,
  before: EntitySettings | undefined,
): void {
  const becomes = (test: (one: EntitySettings) => boolean): boolean =>
    test(settings) && (before === undefined || !test(before));
  if (becomes(({ requiresSession, forwardTo }) => requiresSession && forwardTo !== ''))
    strict.hit(
      POINTS['servicebus-session-forwarding'],
      path,
      `'${path}' requires sessions, so Azure does not let it forward its messages. Require sessions on the destination instead.`,
      INVALID,
    );
  if (becomes(({ enableExpress, requiresDuplicateDetection }) => enableExpress && requiresDuplicateDetection))
    strict.hit(
      POINTS['servicebus-express-duplicates'],
      path,
      `Both EnableExpress and RequiresDuplicateDetection cannot be enabled together on '${path}'.`,
      INVALID,
    );
  const size = settings.maxSizeInMegabytes;
  if (size !== before?.maxSizeInMegabytes && !SIZES_MEGABYTES.includes(size))
    strict.hit(
      POINTS['servicebus-entity-size'],
      path,
      `The specified value ${size} is invalid. The property 'MaxSizeInMegabytes' of '${path}' must be one of the following values: ${SIZES_MEGABYTES.join(';')}.`,
      INVALID,
    );
}

function checkPartitionedCount(strict: StrictMode, registry: RegistryView, { path }: Entity): void {
  let count = 0;
  for (const kind of ['queue', 'topic'])
    for (const { value } of registry.scanGroup(BY_KIND, kind)) {
      if ((value as EntityRecord).settings.enablePartitioning) count++;
      if (count < PARTITIONED_ENTITIES_MAX) continue;
      strict.hit(
        POINTS['servicebus-partitioned-entities'],
        path,
        `'${path}' is partitioned, and a namespace in Azure can have only ${PARTITIONED_ENTITIES_MAX} partitioned queues and topics.`,
        OVER_QUOTA,
      );
      return;
    }
}

function checkRules(strict: StrictMode, { path, rules }: Entity, before: readonly Rule[]): void {
  // By name, because a declaration replaces all rules at every start.
  const earlier = new Map(before.map((rule) => [rule.name, rule]));
  for (const rule of rules) {
    const { name, action } = rule;
    const old = earlier.get(name);
    if (old === undefined && name.toLowerCase() !== DEFAULT_RULE_NAME.toLowerCase() && !RULE_NAME.test(name))
      strict.hit(
        POINTS['servicebus-rule-name'],
        path,
        `The name of the rule '${name}' of '${path}' can contain only letters, numbers, periods, hyphens and underscores in Azure.`,
        INVALID,
      );
    if (action === undefined || action.expression === old?.action?.expression) continue;
    const statements = compileRule(rule).action?.length ?? 0;
    if (statements > ACTION_STATEMENTS_MAX)
      strict.hit(
        POINTS['servicebus-action-statements'],
        path,
        `The action of the rule '${name}' of '${path}' has ${statements} statements, and Azure allows ${ACTION_STATEMENTS_MAX}.`,
        INVALID,
      );
  }
}

/** Groups a topic's subscriptions by whether they have one filter of a kind or several, so that only the latter are added up. */
function byFilters(kind: FilterKind): RegistryIndex {
  return {
    kind: ENTITY_KIND,
    groupOf({ key, value }) {
      const count = filterCount((value as EntityRecord).rules, kind);
      if (count === 0) return undefined;
      return `${count === 1 ? 'one' : 'several'} ${splitSubscriptionPath(key)?.topic ?? ''}`;
    },
  };
}

const BY_FILTERS = { sql: byFilters('sql'), correlation: byFilters('correlation') } as const;

function checkFilterCount(
  strict: StrictMode,
  registry: RegistryView,
  { path }: Entity,
  { kind, added }: { readonly kind: FilterKind; readonly added: number },
): void {
  const topic = findEntity(registry, splitSubscriptionPath(path)?.topic ?? '');
  if (topic === undefined) return;
  const index = BY_FILTERS[kind];
  let count = added + registry.countGroup(index, `one ${topic.key}`);
  for (const { value } of registry.scanGroup<EntityRecord>(index, `several ${topic.key}`))
    count += filterCount(value.rules, kind);
  const max = FILTERS_PER_TOPIC_MAX[kind];
  if (count > max)
    strict.hit(
      POINTS['servicebus-topic-filters'],
      topic.path,
      `The topic '${topic.path}' would have ${count} ${kind === 'sql' ? 'SQL' : kind} filters, and Azure allows ${max}.`,
      OVER_QUOTA,
    );
}

/** Counted once for each list, because every new filter adds up those of its topic. */
const filterCounts = new WeakMap<readonly Rule[], Record<FilterKind, number>>();

function filterCount(rules: readonly Rule[], kind: FilterKind): number {
  const countOf = (one: FilterKind): number => rules.filter(({ filter }) => filter.kind === one).length;
  const counts = filterCounts.getOrInsertComputed(rules, () => ({
    sql: countOf('sql'),
    correlation: countOf('correlation'),
  }));
  return counts[kind];
}
