/** Decides which copies of a message a subscription gets. */
import type { IdSource } from '../../../base/ids.ts';
import { StepLimitError } from '../../../base/step-budget.ts';
import type { CompiledRule, Correlation } from './compile.ts';
import { compileRule } from './compile.ts';
import type { MessageChanges, RuleMessage } from './message.ts';
import { ActionScope, MESSAGE_STEPS_MAX, MessageScope, RULE_STEPS_MAX } from './message.ts';
import type { Rule } from './rule.ts';
import { truthOf } from './sql/evaluate.ts';
import { describeProperty, explainMiss, showValue } from './sql/explain.ts';
import { isSame } from './sql/operators.ts';
import { EvaluationError } from './sql/values.ts';

export interface RuleCopy {
  /** The rule with the action, or the first matching rule without one. */
  readonly rule: string;
  /** Absent for the copy that the rules without an action share. */
  readonly changes?: MessageChanges;
}

/** With `DeadLetteringOnFilterEvaluationExceptions`, each of these puts a copy into the subscription's dead-letter queue. */
export interface RuleError {
  readonly rule: string;
  /** The copy's `DeadLetterReason`. */
  readonly reason: 'FilterException' | 'RuleActionException';
  readonly description: string;
  /** What the action had done before it failed. */
  readonly changes?: MessageChanges;
}

export interface RuleMiss {
  readonly rule: string;
  /** For example: `total > 100 is false, because total is 7`. */
  readonly reason: string;
}

export interface RuleMatch {
  readonly copies: readonly RuleCopy[];
  readonly errors: readonly RuleError[];
  /** Empty unless `explain` is set. */
  readonly misses: readonly RuleMiss[];
}

export interface MatchOptions {
  /** For `newid()`. */
  readonly ids: IdSource;
  readonly explain?: boolean;
}

const compiledRules = new WeakMap<readonly Rule[], readonly CompiledRule[]>();
const scopes = new WeakMap<RuleMessage, MessageScope>();

function compiled(rules: readonly Rule[]): readonly CompiledRule[] {
  let result = compiledRules.get(rules);
  if (result === undefined) compiledRules.set(rules, (result = rules.map(compileRule)));
  return result;
}

function scopeOf(message: RuleMessage, ids: IdSource): MessageScope {
  let scope = scopes.get(message);
  if (scope === undefined) scopes.set(message, (scope = new MessageScope(message, ids)));
  return scope;
}

function accepts(filter: CompiledRule['filter'], scope: MessageScope): boolean {
  if (typeof filter === 'boolean') return filter;
  if (filter.kind !== 'correlation') return truthOf(filter, scope) === true;
  for (const [field, value] of filter.fields) if (scope.system[field] !== value) return false;
  for (const { key, value } of filter.properties) if (!isSame(scope.user(key) ?? null, value)) return false;
  return true;
}

function explainCorrelation({ fields, properties }: Correlation, scope: MessageScope): string {
  const tests = [
    ...fields.map(([name, value]) => ({ name, value, found: scope.system[name] })),
    ...properties.map(({ name, key, value }) => ({ name, value, found: scope.user(key) })),
  ];
  return tests
    .filter(({ value, found }) => !isSame(found ?? null, value))
    .slice(0, 1)
    .map(
      ({ name, value, found }) => `${name} must be ${showValue(value)}, but ${describeProperty(name, found)}`,
    )
    .join('');
}

function explain(filter: CompiledRule['filter'], message: MessageScope): string {
  if (typeof filter === 'boolean') return 'its filter accepts no message';
  if (filter.kind === 'correlation') return explainCorrelation(filter, message);
  try {
    return explainMiss(filter, message.forExplaining());
  } catch (error) {
    return `${filter.source} is not true, and the reason could not be found: ${describeFailure(error)}`;
  }
}

function describeFailure(error: unknown): string {
  if (error instanceof EvaluationError) return error.message;
  if (!(error instanceof StepLimitError)) throw error;
  return `The evaluation needs too many steps. One rule may take ${RULE_STEPS_MAX} for a message, and all rules of a topic ${MESSAGE_STEPS_MAX}.`;
}

/** `rules` must have passed `compileRule` and must not be changed afterwards, because they are compiled once for each array. */
export function matchRules(rules: readonly Rule[], message: RuleMessage, options: MatchOptions): RuleMatch {
  const scope = scopeOf(message, options.ids);
  const copies: RuleCopy[] = [];
  const errors: RuleError[] = [];
  const misses: RuleMiss[] = [];
  let hasPlainCopy = false;
  for (const { name: rule, filter, action } of compiled(rules)) {
    let copy: ActionScope | undefined;
    scope.startRule();
    try {
      if (!accepts(filter, scope)) {
        if (options.explain === true) misses.push({ rule, reason: explain(filter, scope) });
      } else if (action !== undefined) {
        copy = new ActionScope(scope, rule);
        for (const statement of action) copy.run(statement);
        copies.push({ rule, changes: copy.changes });
      } else if (!hasPlainCopy) {
        hasPlainCopy = true;
        copies.push({ rule });
      }
    } catch (error) {
      const description = describeFailure(error);
      if (copy === undefined) errors.push({ rule, reason: 'FilterException', description });
      else errors.push({ rule, reason: 'RuleActionException', description, changes: copy.changes });
    }
  }
  return { copies, errors, misses };
}
