import { orUnknown } from '../../../connectors/kit/not-known.ts';
import { asUniform, withKind } from './collection-kinds.ts';
import type { Evaluator, Scope } from './evaluator.ts';
import type { Expression } from './syntax/expression.ts';
import {
  fail,
  flagOf,
  listOf,
  mapOf,
  numericOf,
  convertToString,
  known,
  ValueSet,
  type Value,
} from './values.ts';

const NO_NAMES: Scope = () => fail('a default value cannot refer to anything');

/** The value of an expression that may not have references, such as a default. */
export function constantOf(expression: Expression, evaluator: Evaluator): Value {
  return evaluator.evaluate(expression, NO_NAMES);
}

/** Whether a variable of this type takes text from the environment as it is. For other types, the text is HCL. */
export function takesText(type: Expression | undefined): boolean {
  return type === undefined || /^(string|number|bool)$/.test(nameOf(type));
}

/** Terraform 0.11 wrote types in quotes. */
function nameOf(type: Expression): string {
  if (type.kind === 'literal') return String(type.value);
  return type.kind === 'name' || type.kind === 'call' ? type.name : '';
}

/** Converts a value to a variable's type, and fills in the defaults of optional attributes. Throws EvaluationError. */
export function conform(value: Value, type: Expression | undefined, evaluator: Evaluator): Value {
  evaluator.budget.spend(1);
  if (type === undefined || value === null) return value;
  const inner = type.kind === 'call' ? type.items[0] : undefined;
  const items = (): Value[] => listOf(value).map((item) => conform(item, inner, evaluator));
  return orUnknown((): Value => {
    switch (nameOf(type)) {
      case 'string':
        return convertToString(value);
      case 'number':
        return numericOf(value);
      case 'bool':
        return flagOf(value);
      case 'list':
        return asUniform(items(), evaluator.budget);
      case 'set':
        return new ValueSet(listOf(asUniform(items(), evaluator.budget)), evaluator.budget);
      case 'tuple':
        return withKind(
          'structural',
          listOf(value).map((item, at) =>
            conform(item, inner?.kind === 'list' ? inner.items[at] : undefined, evaluator),
          ),
        );
      case 'map':
        return asUniform(
          new Map([...mapOf(value)].map(([key, item]) => [key, conform(item, inner, evaluator)])),
          evaluator.budget,
        );
      case 'object':
        return inner?.kind === 'object'
          ? withKind('structural', conformObject(value, inner.entries, evaluator))
          : value;
      default:
        return known(value);
    }
  });
}

function conformObject(
  value: Value,
  fields: readonly (readonly [Expression, Expression])[],
  evaluator: Evaluator,
): Map<string, Value> {
  const given = mapOf(value);
  return new Map(
    fields.map(([key, type]) => {
      const name = convertToString(constantOf(key, evaluator));
      const item = given.get(name);
      if (type.kind !== 'call' || type.name !== 'optional')
        return [
          name,
          conform(item === undefined ? fail(`the attribute ${name} is required`) : item, type, evaluator),
        ];
      const [inner, fallback] = type.items;
      return [
        name,
        conform(item ?? (fallback === undefined ? null : constantOf(fallback, evaluator)), inner, evaluator),
      ];
    }),
  );
}
