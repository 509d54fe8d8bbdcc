/** Checks and changes the list of a subscription's rules. Rule names ignore case. */
import { BrokerError } from '../../../core/errors.ts';
import { entityNotFound, ServiceBusError } from '../errors.ts';
import { compileRule } from '../rules/compile.ts';
import type { Rule } from '../rules/rule.ts';
import type { Entity } from './entity.ts';

export const RULES_PER_SUBSCRIPTION_MAX = 2_000;
const NAME_LENGTH_MAX = 50;
/** A name is a segment of a URL, so it cannot consist of dots. */
const NAME = /^(?![.\s]+$)[^/\\@?#*\p{Cc}]+$/u;

const keyOf = ({ name }: Pick<Rule, 'name'>): string => name.toLowerCase();
const pathOf = (subscription: string, name: string): string => `${subscription}/Rules/${name.slice(0, 100)}`;

/** The rules in `before` have been checked already. */
export function checkRules(path: string, rules: readonly Rule[], before: readonly Rule[] = []): void {
  if (rules.length > RULES_PER_SUBSCRIPTION_MAX)
    throw new ServiceBusError(
      'amqp:resource-limit-exceeded',
      `'${path}' cannot have more than ${RULES_PER_SUBSCRIPTION_MAX} rules.`,
    );
  const checked = new Set(before);
  const keys = new Set<string>();
  for (const rule of rules) {
    const invalid = (reason: string): Error =>
      new ServiceBusError(
        'com.microsoft:argument-error',
        `The rule '${rule.name.slice(0, 100)}' of '${path}' is not valid. ${reason}`,
      );
    if (keys.has(keyOf(rule))) throw invalid('Another rule has the same name.');
    keys.add(keyOf(rule));
    if (checked.has(rule)) continue;
    if (rule.name.length > NAME_LENGTH_MAX || !NAME.test(rule.name))
      throw invalid(`A name has 1 to ${NAME_LENGTH_MAX} characters, and none of / \\ @ ? # *.`);
    try {
      compileRule(rule);
    } catch (error) {
      throw error instanceof BrokerError ? invalid(error.message) : error;
    }
  }
}

export function sortedRules({ rules }: Entity): readonly Rule[] {
  return rules.toSorted((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
}

export function requireRule({ path, rules }: Entity, name: string): Rule {
  const rule = rules.find((one) => keyOf(one) === keyOf({ name }));
  if (rule === undefined) throw entityNotFound(pathOf(path, name));
  return rule;
}

export function withRule({ path, rules }: Entity, rule: Rule): readonly Rule[] {
  if (rules.some((one) => keyOf(one) === keyOf(rule)))
    throw new ServiceBusError(
      'com.microsoft:entity-already-exists',
      `The messaging entity '${pathOf(path, rule.name)}' already exists.`,
    );
  return [...rules, rule];
}

export function withRuleReplaced(subscription: Entity, rule: Rule): readonly Rule[] {
  const old = requireRule(subscription, rule.name);
  return subscription.rules.map((one) =>
    one === old ? { ...rule, name: old.name, createdAt: old.createdAt } : one,
  );
}

export function withoutRule(subscription: Entity, name: string): readonly Rule[] {
  const old = requireRule(subscription, name);
  return subscription.rules.filter((one) => one !== old);
}
