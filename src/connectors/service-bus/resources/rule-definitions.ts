import type { RuleDefinition } from '../entities/definitions.ts';
import { ServiceBusError } from '../errors.ts';
import type { Rule, RuleFilter, RuleValue } from '../rules/rule.ts';

type PlainValue = string | number | boolean;

export function ruleOf(definition: RuleDefinition, createdAt: number): Rule {
  const { name, action = '' } = definition;
  return {
    name,
    filter: filterOf(definition),
    ...(action !== '' && { action: { kind: 'sql', expression: action } }),
    createdAt,
  };
}

function filterOf({ name, sqlFilter = '', correlationFilter }: RuleDefinition): RuleFilter {
  if (correlationFilter === undefined)
    return sqlFilter === '' ? { kind: 'true' } : { kind: 'sql', expression: sqlFilter };
  if (sqlFilter !== '')
    throw new ServiceBusError(
      'com.microsoft:argument-error',
      `The rule '${name}' has both sqlFilter and correlationFilter. Give one of them.`,
    );
  const { properties = {}, ...fields } = correlationFilter;
  return {
    kind: 'correlation',
    ...Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)),
    properties: Object.entries(properties).map(([property, value]) => ({
      name: property,
      ...ruleValueOf(value),
    })),
  };
}

function ruleValueOf(value: PlainValue): RuleValue {
  if (typeof value === 'string') return { type: 'string', value };
  if (typeof value === 'boolean') return { type: 'boolean', value: String(value) };
  // The administration clients for JavaScript and Go cannot read a `long`.
  return { type: value === (value | 0) ? 'int' : 'double', value: String(value) };
}

export function definitionOfRule({ name, filter, action }: Rule): RuleDefinition {
  return { name, ...filterFields(filter), ...(action && { action: action.expression }) };
}

function filterFields(filter: RuleFilter): Pick<RuleDefinition, 'sqlFilter' | 'correlationFilter'> {
  if (filter.kind === 'true') return {};
  if (filter.kind === 'false') return { sqlFilter: '1=0' };
  if (filter.kind === 'sql') return { sqlFilter: filter.expression };
  const fields = Object.entries(filter).filter(([field]) => field !== 'kind' && field !== 'properties');
  const properties = (filter.properties ?? []).map((one) => [one.name, plainValueOf(one)] as const);
  return {
    correlationFilter: {
      ...Object.fromEntries(fields),
      ...(properties.length > 0 && { properties: Object.fromEntries(properties) }),
    },
  };
}

function plainValueOf({ type, value }: RuleValue): PlainValue {
  if (type === 'boolean') return value === 'true';
  return type === 'int' || type === 'long' || type === 'double' ? Number(value) : value;
}

/** For the topology. Undefined for a rule that accepts every message. */
export function filterText({ filter }: Rule): string | undefined {
  const { sqlFilter, correlationFilter } = filterFields(filter);
  return sqlFilter ?? (correlationFilter && JSON.stringify(correlationFilter));
}
