import type { Change, RegistryEntry, RegistryIndex } from '../../../core/registry/types.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import { ownerAfterRepeat, ownerFor } from '../../kit/delivery/run-as-user.ts';
import type { Listing } from '../../kit/resources/listing.ts';
import { isListed } from '../shared/access/ownership.ts';
import type { AwsConfig } from '../config/config.ts';
import type { Call } from '../shared/calls/operation.ts';
import { AwsError } from '../wire/error.ts';
import { busChanges, busWithKey, namedBusKey, type Bus } from './buses.ts';
import { checked, NAME } from './constraints.ts';
import { EVENTS_ERRORS, limitExceeded, notFound } from '../shared/events-errors.ts';
import { partsOfRuleKey, ruleArn, ruleKey } from '../event-model/events/names.ts';
import { ownedRule, ruleRunAs } from '../event-model/events/owners.ts';
import { RULE_KIND, type RuleRecord, type RuleTarget } from '../event-model/events/records.ts';
import { hasNewDestination } from '../event-model/target-access.ts';
import { type AwsContext } from '../shared/context.ts';

/** The most to which AWS raises its quota. */
const RULES_PER_BUS_MAX = 2_000;
const RULES_MAX = 100_000;

export type RuleEntry = RegistryEntry<RuleRecord>;

export function rulesOf({ broker }: AwsContext, bus: string, namePrefix = ''): Listing<RuleEntry> {
  return {
    from: (key) => broker.registry.scan<RuleRecord>(RULE_KIND, key, ruleKey(bus, namePrefix)),
    keyOf: ({ key }) => key,
  };
}

const BY_BUS: RegistryIndex = { kind: RULE_KIND, groupOf: ({ key }) => partsOfRuleKey(key).bus };

export function ruleCountOf({ broker }: AwsContext, bus: string): number {
  return broker.registry.countGroup(BY_BUS, bus);
}

/** The key of the rule that `parameter` and `EventBusName` name. */
export function namedRuleKey(call: Call, parameter: 'Name' | 'Rule'): string {
  const name = checked(call.input, (the) => the.text(parameter, NAME));
  return ruleKey(namedBusKey(call), name);
}

/** Throws unless the rule and its bus exist. */
export function ruleWithKey(call: Call, key: string): RuleEntry {
  const { bus, name } = partsOfRuleKey(key);
  busWithKey(call, bus);
  const rule = call.services.broker.registry.get<RuleRecord>(RULE_KIND, key);
  if (rule === undefined) throw notFound(`Rule ${name} does not exist on EventBus ${nameOfKey(bus)}.`);
  return rule;
}

/** Throws for an archive's rule too. */
export function ruleToChange(call: Call, key: string): RuleEntry {
  const rule = ruleWithKey(call, key);
  if (rule.value.archive !== undefined) {
    const text = `Rule ${partsOfRuleKey(key).name} is managed by an archive. Update or delete the archive instead.`;
    throw new AwsError(EVENTS_ERRORS.managedRule, text);
  }
  return rule;
}

export async function updateRule(
  services: AwsContext,
  { key, version, value }: RuleEntry,
  fields: Partial<RuleRecord>,
): Promise<void> {
  const updated = { ...value, ...fields };
  // A repeated definition must not need the controller. Without partitions, it waits until an equal change before it is durable.
  if (services.placement.isPartitioned && JSON.stringify(updated) === JSON.stringify(value))
    return services.placement.confirmed(key);
  await services.broker.change([{ do: 'put', kind: RULE_KIND, key, value: updated, expected: version }]);
}

/** Whoever gives a rule a new destination becomes its owner. So does whoever empties it, who can then delete it. */
export function storeTargets(
  { services, client }: Call,
  rule: RuleEntry,
  targets: readonly RuleTarget[],
): Promise<void> {
  const owner =
    targets.length === 0 || hasNewDestination(targets, rule.value.targets)
      ? ownerFor(client)
      : ownerAfterRepeat(services.clients, client, ruleRunAs(services.config, rule.key, rule.value));
  return updateRule(services, rule, { targets, owner });
}

export function isRuleListed({ services, client }: Call, { key, value }: RuleEntry): boolean {
  return isListed(client, () => ownedRule(services.config, key, value));
}

/** The bus is written too, so that its deletion and the limit on its rules cannot overtake the change. */
export function ruleCreation(
  services: AwsContext,
  bus: Bus,
  name: string,
  value: RuleRecord,
): readonly Change[] {
  if (
    ruleCountOf(services, bus.key) >= RULES_PER_BUS_MAX ||
    services.broker.registry.count(RULE_KIND) >= RULES_MAX
  )
    throw limitExceeded(
      `An event bus can have at most ${RULES_PER_BUS_MAX} rules, and all buses together ${RULES_MAX}.`,
    );
  return [
    ...busChanges(services, bus),
    { do: 'put', kind: RULE_KIND, key: ruleKey(bus.key, name), value, expected: 0 },
  ];
}

/** The time from which a rule's rate counts. It stays as it was while the rule remains enabled with the same schedule. */
export function scheduledAtOf(
  now: number,
  before: RuleRecord | undefined,
  schedule: string | undefined,
): number | undefined {
  if (schedule === undefined) return undefined;
  return before?.schedule === schedule && before.state !== 'DISABLED' ? before.scheduledAt : now;
}

export function shownRule(config: AwsConfig, { key, value }: RuleEntry): object {
  const { bus, name } = partsOfRuleKey(key);
  return {
    Name: name,
    Arn: ruleArn(config, key),
    EventBusName: nameOfKey(bus),
    EventPattern: value.pattern,
    ScheduleExpression: value.schedule,
    State: value.state,
    Description: value.description,
    RoleArn: value.roleArn,
    ManagedBy: value.archive === undefined ? undefined : 'prod.vhs.events.aws.internal',
  };
}
