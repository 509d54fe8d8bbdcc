import { silentLog, type Log } from '../../../base/log.ts';
import { REGEX_LIMITS } from '../../../base/regex/bounded-regex.ts';
import { StepBudget } from '../../../base/step-budget.ts';
import { appliesToType, mergedDefinition } from '../mapping/policy-definition.ts';
import { StoredPattern } from '../mapping/stored-pattern.ts';
import type { AppliedPolicies, PolicyDefinition, QueueType } from '../model/types.ts';
import { isInternalSubscriptionName } from '../../../core/channel-name.ts';

export const APPLY_TO = ['all', 'queues', 'exchanges', 'classic_queues', 'quorum_queues', 'streams'] as const;
/** The kinds of resources that a policy applies to. */
export type ApplyTo = (typeof APPLY_TO)[number];

export interface Policy {
  readonly name: string;
  /** A regular expression; it may match any part of a name. */
  readonly pattern: string;
  readonly definition: PolicyDefinition;
  /** Of the matching policies, the one with the highest priority applies. */
  readonly priority: number;
  readonly applyTo: ApplyTo;
}

/** A queue can have one user policy and one operator policy, which are merged. */
export type PolicySide = 'user' | 'operator';

interface Compiled {
  readonly policy: Policy;
  readonly regexp: StoredPattern;
  /** Results that were expensive to compute, by name. Every change of a policy matches all names again. */
  readonly costly: Map<string, { readonly matches: boolean; readonly steps: number }>;
}

const COSTLY_RESULTS_MAX = 20_000;

const OF_TYPE: Readonly<Record<QueueType, ApplyTo>> = {
  classic: 'classic_queues',
  quorum: 'quorum_queues',
  stream: 'streams',
};

const NONE: AppliedPolicies = { user: undefined, operator: undefined, definition: {} };

/** The policies of one virtual host. It resolves which of them apply to a queue or an exchange. */
export class PolicySet {
  readonly #sides: Readonly<Record<PolicySide, Map<string, Compiled>>> = {
    user: new Map(),
    operator: new Map(),
  };

  /** The policies of each side, strongest first. Sorted on first use after a change. */
  readonly #ranked = new Map<PolicySide, readonly Compiled[]>();

  put(side: PolicySide, policy: Policy, log: Log = silentLog): void {
    const before = this.#sides[side].get(policy.name);
    const compiled: Compiled =
      before?.policy.pattern === policy.pattern
        ? { ...before, policy }
        : {
            policy,
            regexp: new StoredPattern(policy.pattern, log, { policy: policy.name }),
            costly: new Map(),
          };
    this.#sides[side].set(policy.name, compiled);
    this.#ranked.delete(side);
  }

  remove(side: PolicySide, name: string): void {
    this.#sides[side].delete(name);
    this.#ranked.delete(side);
  }

  get(side: PolicySide, name: string): Policy | undefined {
    return this.#sides[side].get(name)?.policy;
  }

  all(side: PolicySide): readonly Policy[] {
    return [...this.#sides[side].values()].map(({ policy }) => policy);
  }

  /** Whether the pattern of the policy `name` matches a resource. False when there is no such policy. */
  matches(side: PolicySide, name: string, resource: string): boolean {
    return this.#sides[side].get(name)?.regexp.test(resource) === true;
  }

  ofQueue(name: string, type: QueueType): AppliedPolicies {
    if (isInternalSubscriptionName(name)) return NONE;
    return this.#applied(
      name,
      ({ applyTo, definition }) =>
        (applyTo === 'all' || applyTo === 'queues' || applyTo === OF_TYPE[type]) &&
        appliesToType(definition, type),
    );
  }

  ofExchange(name: string): AppliedPolicies {
    return this.#applied(name, ({ applyTo }) => applyTo === 'all' || applyTo === 'exchanges');
  }

  #applied(name: string, isFor: (policy: Policy) => boolean): AppliedPolicies {
    const user = this.#strongest('user', name, isFor);
    const operator = this.#strongest('operator', name, isFor);
    if (user === undefined && operator === undefined) return NONE;
    const definition = mergedDefinition(user?.definition ?? {}, operator?.definition ?? {});
    return { user: user?.name, operator: operator?.name, definition };
  }

  /** All policies of a side share one step budget for the name. A policy that is not decided within it does not apply. */
  #strongest(side: PolicySide, name: string, isFor: (policy: Policy) => boolean): Policy | undefined {
    if (this.#sides[side].size === 0) return undefined;
    const ranked = this.#ranked.getOrInsertComputed(side, () =>
      [...this.#sides[side].values()].sort(strongestFirst),
    );
    const budget = new StepBudget(REGEX_LIMITS.matchSteps);
    return ranked.find((one) => budget.left > 0 && isFor(one.policy) && matches(one, name, budget))?.policy;
  }
}

/** Equal priorities are ordered by name, so that every node chooses the same policy. */
function strongestFirst({ policy: a }: Compiled, { policy: b }: Compiled): number {
  return b.priority - a.priority || (a.name < b.name ? -1 : 1);
}

function matches({ regexp, costly }: Compiled, name: string, budget: StepBudget): boolean {
  let result = costly.get(name);
  if (result === undefined) {
    // Half of the budget, so that one costly pattern does not keep the other policies from applying.
    const own = new StepBudget(budget.limit / 2);
    result = { matches: regexp.test(name, own), steps: Math.min(own.spent, own.limit) };
    if (result.steps > REGEX_LIMITS.listStepsPerName) {
      if (costly.size >= COSTLY_RESULTS_MAX) costly.clear();
      costly.set(name, result);
    }
  }
  budget.spend(Math.min(result.steps, budget.left));
  return result.matches;
}
