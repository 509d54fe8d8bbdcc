/** The optional checks of Avro's Java parser. Each returns the first problem that it finds. */
import { isObject } from '../../../../../base/json.ts';
import { StepBudget, StepLimitError } from '../../../../../base/step-budget.ts';
import { cut } from '../../../../kit/refusals/excerpt.ts';
import type { AvroNode } from '../../../../kit/schemas/avro-node.ts';
import { FORMAT_LIMITS } from '../limits.ts';

const NAME = /^[A-Za-z_]\w*$/;
const NAME_RULE = 'must begin with a letter or an underscore, and may have only those and digits';
const QUOTED_NUMBER = /^[+-]?(NaN|Infinity|(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?[fFdD]?)$/;

export function nameProblem(nodes: readonly AvroNode[]): string | undefined {
  const invalid = nodes
    .flatMap(({ name, fields, symbols }) => [
      ...(name?.split('.').slice(-1) ?? []),
      ...fields.keys(),
      ...symbols,
    ])
    .find((name) => !NAME.test(name));
  return invalid === undefined ? undefined : `the name '${cut(invalid)}' ${NAME_RULE}`;
}

export function namespaceProblem(nodes: readonly AvroNode[]): string | undefined {
  const invalid = nodes
    .flatMap(({ name = '' }) => name.split('.').slice(0, -1))
    .find((part) => !NAME.test(part));
  return invalid === undefined ? undefined : `the part '${cut(invalid)}' of a namespace ${NAME_RULE}`;
}

export function defaultProblem(nodes: readonly AvroNode[]): string | undefined {
  const budget = new StepBudget(FORMAT_LIMITS.comparisonSteps);
  try {
    for (const { name: record = '', fields } of nodes)
      for (const [name, { type, defaultJson }] of fields) {
        if (defaultJson === undefined || isQuotedNumber(type, defaultJson) || fits(type, defaultJson, budget))
          continue;
        const label =
          type.typeName === 'union' ? [...type.branches.keys()].join(' or ') : (type.name ?? type.typeName);
        return `the default ${cut(JSON.stringify(defaultJson))} of the field '${cut(`${record}.${name}`)}' does not fit its type, ${cut(label)}`;
      }
  } catch (error) {
    if (!(error instanceof StepLimitError)) throw error;
    return `its defaults cannot be checked, because ${error.message}`;
  }
  return undefined;
}

function isQuotedNumber({ typeName }: AvroNode, value: unknown): boolean {
  return (
    ['float', 'double'].includes(typeName) && typeof value === 'string' && QUOTED_NUMBER.test(value.trim())
  );
}

/** This is more lenient than Pub/Sub's check: any branch of a union counts, and any text fits an enum or a fixed type. */
function fits(type: AvroNode, value: unknown, budget: StepBudget): boolean {
  budget.spend(1 + type.fields.size);
  const fitsInner = (inner: unknown): boolean => type.types.some((one) => fits(one, inner, budget));
  switch (type.typeName) {
    case 'null':
      return value === null;
    case 'boolean':
      return typeof value === 'boolean';
    case 'int':
      return typeof value === 'number' && (value | 0) === value;
    case 'long':
      return typeof value === 'number' && Number.isInteger(value) && Math.abs(value) <= 2 ** 63;
    case 'float':
    case 'double':
      return typeof value === 'number';
    case 'union':
      return fitsInner(value);
    case 'array':
      return Array.isArray(value) && value.every(fitsInner);
    case 'map': {
      const values = isObject(value) ? Object.values(value) : undefined;
      budget.spend(values?.length ?? 0);
      return values?.every(fitsInner) === true;
    }
    case 'record':
      return (
        isObject(value) &&
        [...type.fields].every(([name, field]) =>
          Object.hasOwn(value, name)
            ? fits(field.type, value[name], budget)
            : field.defaultJson !== undefined,
        )
      );
    default:
      return typeof value === 'string';
  }
}
