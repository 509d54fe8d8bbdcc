import type { ExpansionBudget } from '../../../input/files/expansion.ts';
import { parameterFlag } from '../../../connectors/kit/import-notes.ts';
import { NotKnown } from '../../../connectors/kit/not-known.ts';
import type { Value, ValueMap } from './values.ts';

/** One unknown value names no more, so that joining them stays cheap. */
const PARAMETERS_MAX = 200;

/** A value that only a deployment has. `--parameter` can give it, or any part of it. */
class Deployed extends NotKnown {
  readonly at: (key: string | number) => Value;

  constructor(reference: string, problem: string, given: ReadonlyMap<string, string>) {
    super(`${reference} ${problem}. Give it with ${parameterFlag(reference)}`, [reference]);
    this.at = (key) => deployedValue(reference + stepTo(key), problem, given);
  }
}

/** What `jsonencode` returns for a map with an unknown member. A value that is computed from it is plainly unknown. */
export class UnknownJson extends NotKnown {
  readonly members: ValueMap;

  constructor({ message, parameters }: NotKnown, members: ValueMap) {
    super(message, parameters);
    this.members = members;
  }
}

export function stepTo(key: string | number): string {
  return typeof key === 'string' && /^[a-z_][\w-]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

/** The value that the user has given for `reference`, or an unknown one that asks for it. */
export function deployedValue(reference: string, problem: string, given: ReadonlyMap<string, string>): Value {
  return given.get(reference) ?? new Deployed(reference, problem, given);
}

export function isDeployed(value: Value | undefined): value is Deployed {
  return value instanceof Deployed;
}

/** The missing parameters of all unknown values in `values` and inside them. */
export function parametersIn(values: readonly Value[], budget: ExpansionBudget): string[] {
  const names = new Set<string>();
  const all = new Set(values);
  for (const value of all) {
    if (value instanceof NotKnown) {
      budget.spend(value.parameters.length);
      for (const name of value.parameters) names.add(name);
    } else if (Array.isArray(value) || value instanceof Map)
      for (const item of (value as readonly Value[]).values()) {
        budget.spend(1);
        all.add(item);
      }
  }
  return [...names].slice(0, PARAMETERS_MAX);
}

/** `unknown` with the missing parameters of `others` too, so that the user is asked for all of them at once. */
export function alsoNeeding(unknown: NotKnown, others: readonly Value[], budget: ExpansionBudget): NotKnown {
  const parameters = parametersIn([unknown, ...others], budget);
  const isSame = parameters.length <= unknown.parameters.length && !(unknown instanceof UnknownJson);
  return isSame ? unknown : new NotKnown(unknown.message, parameters);
}
