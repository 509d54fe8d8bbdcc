/** What rules see of a message, and how an action changes a copy of it. */
import type { IdSource } from '../../../base/ids.ts';
import { StepBudget } from '../../../base/step-budget.ts';
import type { Fields, Value as AmqpValue } from '../../../transport/amqp10/types/value.ts';
import { fromAmqp, toAmqp } from './amqp-values.ts';
import { convertLike } from './sql/convert.ts';
import { valueOf, type Scope } from './sql/evaluate.ts';
import type { Statement } from './sql/syntax.ts';
import { EvaluationError, toText, type Value } from './sql/values.ts';
import { SYSTEM_PROPERTIES, type SettableFields, type SystemFields } from './system-properties.ts';

/** The steps of one rule, and of all rules of a topic, for one message. A step is one character that `LIKE`, `+` or `SET` handles. */
export const RULE_STEPS_MAX = 1_000_000;
export const MESSAGE_STEPS_MAX = 20_000_000;

/** Pass the same object for every subscription of a topic, because its properties are converted only once. */
export interface RuleMessage extends SystemFields {
  /** The application properties. */
  readonly properties: Fields;
}

/** What an action has done to its copy of the message. */
export interface MessageChanges {
  /** All application properties of the copy, including `RuleName`. */
  readonly properties: Fields;
  /** Only the system properties that the action has set. */
  readonly system: Readonly<SettableFields>;
}

export class MessageScope implements Scope {
  readonly system: RuleMessage;
  readonly ids: IdSource;
  #values: Map<string, Value> | undefined;
  #budget: StepBudget | undefined;
  #explainingBudget: StepBudget | undefined;
  #stepsLeft = MESSAGE_STEPS_MAX;

  constructor(message: RuleMessage, ids: IdSource) {
    this.system = message;
    this.ids = ids;
  }

  user(key: string): Value | undefined {
    this.#values ??= new Map(
      [...this.system.properties].map(([name, value]) => [name.toLowerCase(), fromAmqp(value)]),
    );
    return this.#values.get(key);
  }

  get budget(): StepBudget {
    return (this.#budget ??= new StepBudget(Math.min(RULE_STEPS_MAX, this.#stepsLeft)));
  }

  /** The same message with a separate budget, so that tracing never changes which rules match. */
  forExplaining(): Scope {
    const budget = (this.#explainingBudget ??= new StepBudget(MESSAGE_STEPS_MAX));
    return { system: this.system, ids: this.ids, user: (key) => this.user(key), budget };
  }

  /** Gives the next rule a budget of its own. */
  startRule(): void {
    if (this.#budget === undefined) return;
    this.#stepsLeft = Math.max(0, this.#stepsLeft - this.#budget.spent);
    this.#budget = undefined;
  }
}

/** The copy that one action works on. Each statement sees the effects of those before it. */
export class ActionScope implements Scope {
  readonly ids: IdSource;
  readonly budget: StepBudget;
  system: SystemFields;
  readonly changes: { readonly properties: Map<string, AmqpValue>; readonly system: SettableFields };
  readonly #original: MessageScope;
  /** By name in lower case. A removed property is `undefined`. */
  readonly #changed = new Map<string, Value | undefined>();

  constructor(original: MessageScope, ruleName: string) {
    this.#original = original;
    this.ids = original.ids;
    this.budget = original.budget;
    this.system = original.system;
    this.changes = { properties: new Map(original.system.properties), system: {} };
    this.#put('RuleName', ruleName);
  }

  user(key: string): Value | undefined {
    return this.#changed.has(key) ? this.#changed.get(key) : this.#original.user(key);
  }

  run(statement: Statement): void {
    const { name, key, isSystem } = statement.target;
    if (statement.kind === 'remove') {
      if (isSystem)
        throw new EvaluationError(
          `A system property cannot be removed. The system property specified was '${name}'.`,
        );
      this.#put(name, undefined);
      return;
    }
    const value = valueOf(statement.value, this) ?? null;
    this.budget.spend(toText(value ?? '').length);
    if (!isSystem) {
      const current = this.user(key) ?? null;
      this.#put(name, value === null || current === null ? value : convertLike(value, current));
    } else if (value !== null) {
      Object.assign(this.changes.system, SYSTEM_PROPERTIES.get(key)?.write?.(value));
      // The original's fields may be getters, which a spread would lose.
      const message = this.#original.system;
      const { system } = this.changes;
      this.system = new Proxy(message, {
        get: (_, field): unknown => Reflect.get(field in system ? system : message, field),
      });
    }
  }

  /** A property that exists keeps the case of its name. */
  #put(name: string, value: Value | undefined): void {
    const key = name.toLowerCase();
    const { properties } = this.changes;
    const exists = this.user(key) !== undefined;
    if (exists) this.budget.spend(properties.size);
    const names = exists ? [...properties.keys()].filter((one) => one.toLowerCase() === key) : [name];
    for (const one of names)
      if (value === undefined) properties.delete(one);
      else properties.set(one, toAmqp(value));
    this.#changed.set(key, value);
  }
}
