import type { StepBudget } from '../../../../base/step-budget.ts';
import { AttributeError } from '../../sns/attribute-error.ts';
import { mismatchOf, conditionHolds, type Condition, type Group } from '../../sns/filters/filter-policy.ts';
import { checkFilterPolicy, EVENT_PATTERNS } from '../../sns/filters/filter-policy-check.ts';
import { AwsError } from '../../wire/error.ts';
import { EVENTS_ERRORS } from '../../shared/events-errors.ts';
import type { EventPattern } from './compile-pattern.ts';
import type { EventFields, Field, Position } from './event-fields.ts';

export const PATTERN_CHARS_MAX = 4096;

/** Throws InvalidEventPatternException. */
export function checkPattern(text: string): void {
  try {
    if (text.length > PATTERN_CHARS_MAX)
      throw new AttributeError(`It has more than ${PATTERN_CHARS_MAX} characters`);
    // Only SNS takes an empty text for a filter.
    checkFilterPolicy(text || ' ', 'body', EVENT_PATTERNS);
  } catch (error) {
    if (!(error instanceof AttributeError)) throw error;
    const reason = error.message.replace(/^FilterPolicy: /, '');
    throw new AwsError(EVENTS_ERRORS.invalidPattern, `Event pattern is not valid. Reason: ${reason}`);
  }
}

/** Throws `StepLimitError` when the event's budget runs out. */
export function matches(pattern: EventPattern, event: EventFields): boolean {
  event.budget.spend(pattern.paths.length);
  return new Match(pattern, event).holds();
}

/** Names the field that keeps an event from matching. Call it after `matches` has returned false. */
export function explain(pattern: EventPattern, event: EventFields): string {
  const values = pattern.paths.map((path) => event.at(path).values);
  const root =
    pattern.repeated.size === 0
      ? pattern.root
      : { conditions: inEffect(pattern, firstCombination(pattern.root)), choices: [] };
  const { wanted, found } = mismatchOf({ ...pattern, root }, values, true, {
    pathPrefix: '',
    binaryNames: [],
  });
  if (wanted !== '') return `${wanted} did not match: the event has ${found}`;
  const paths = pattern.paths.filter((path) => event.at(path).positions.length > 0);
  return `${paths.join(' and ').slice(0, 400)} matched only in different elements of an array`;
}

function firstCombination({ conditions, choices }: Group): readonly Condition[] {
  return [...conditions, ...choices.flatMap((choice) => choice.slice(0, 1).flatMap(firstCombination))];
}

/** The last condition on each field, in the order of the fields' names. */
function inEffect({ paths, order }: EventPattern, conditions: readonly Condition[]): readonly Condition[] {
  const asWritten = conditions.toSorted((a, b) => (order.get(a) ?? 0) - (order.get(b) ?? 0));
  const last = new Map(asWritten.map((condition) => [condition.path, condition]));
  return [...last.values()].sort((a, b) => ((paths[a.path] ?? '') < (paths[b.path] ?? '') ? -1 : 1));
}

/**
 * Matches as AWS's Event Ruler does. It takes one alternative of each `$or`, and goes through the fields in the order of their names,
 * with at most one element from each array of objects. `exists: false` looks only into the elements that the fields before it have taken.
 */
class Match {
  readonly #pattern: EventPattern;
  readonly #fields: readonly Field[];
  readonly #budget: StepBudget;
  /** The index that the values so far have taken from each array. */
  readonly #chosen = new Map<object, number>();

  constructor(pattern: EventPattern, event: EventFields) {
    this.#pattern = pattern;
    this.#fields = pattern.paths.map((path) => event.at(path));
    this.#budget = event.budget;
  }

  holds(): boolean {
    const { root, repeated } = this.#pattern;
    if (!this.#mayHold(root)) return false;
    const isSimple = repeated.size === 0 && this.#fields.every(({ positions }) => positions.length === 0);
    return isSimple || this.#combinationHolds(root.conditions, root.choices);
  }

  /** Checks each condition alone. That decides, unless conditions replace each other or their fields are in arrays of objects. */
  #mayHold({ conditions, choices }: Group): boolean {
    for (const condition of conditions) {
      const { values, positions } = this.#fields[condition.path] as Field;
      const isOpen =
        this.#pattern.repeated.has(condition.path) || (condition.whenAbsent && positions.length > 0);
      if (!isOpen && !conditionHolds(condition, values, true, this.#budget)) return false;
    }
    return choices.every((choice) => choice.some((alternative) => this.#mayHold(alternative)));
  }

  #combinationHolds(conditions: readonly Condition[], [choice, ...others]: Group['choices']): boolean {
    this.#budget.spend(1 + conditions.length + others.length);
    if (choice === undefined) return this.#allHold(inEffect(this.#pattern, conditions), 0);
    return choice.some(
      (one) =>
        this.#mayHold(one) &&
        this.#combinationHolds([...conditions, ...one.conditions], [...one.choices, ...others]),
    );
  }

  #allHold(conditions: readonly Condition[], from: number): boolean {
    const condition = conditions[from];
    if (condition === undefined) return true;
    const budget = this.#budget;
    budget.spend(1);
    const rest = (): boolean => this.#allHold(conditions, from + 1);
    const { values, positions } = this.#fields[condition.path] as Field;
    if (positions.length === 0) return conditionHolds(condition, values, true, budget) && rest();
    if (condition.whenAbsent && !values.some((_, i) => this.#choosing(positions[i], () => true)))
      return rest();
    return values.some(
      (value, i) => conditionHolds(condition, [value], true, budget) && this.#choosing(positions[i], rest),
    );
  }

  #choosing(position: Position | undefined, rest: () => boolean): boolean {
    const added: object[] = [];
    let isPossible = true;
    for (let at = position; at !== undefined && isPossible; at = at.outer) {
      this.#budget.spend(1);
      const chosen = this.#chosen.get(at.array);
      isPossible = chosen === undefined || chosen === at.index;
      if (chosen !== undefined) continue;
      this.#chosen.set(at.array, at.index);
      added.push(at.array);
    }
    const holds = isPossible && rest();
    for (const array of added) this.#chosen.delete(array);
    return holds;
  }
}
