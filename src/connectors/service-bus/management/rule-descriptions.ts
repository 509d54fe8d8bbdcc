/** Rules as the management node's requests and replies hold them. */
import { as, NO_FIELDS, of, optional, type Value } from '../../../transport/amqp10/types/value.ts';
import type { Entity } from '../entities/entity.ts';
import type { Endpoint } from '../links/endpoint.ts';
import { fromAmqp, toAmqp } from '../rules/amqp-values.ts';
import { compileValue } from '../rules/compile.ts';
import {
  CORRELATION_FIELDS,
  type Rule,
  type RuleFilter,
  type RuleValue,
  type SqlText,
} from '../rules/rule.ts';
import { fits, isInteger, isReal, isTemporal } from '../rules/sql/values.ts';
import { formatIsoDuration, formatTime } from '../rules/ticks.ts';
import { notAllowed } from '../session/refusals.ts';
import { Arguments } from './request.ts';
import { badArgument } from '../errors.ts';

/** The codes of filters are one digit shorter than the others. */
const DESCRIPTORS = {
  rule: 0x137_0000_0004,
  emptyAction: 0x137_0000_0005,
  sqlAction: 0x137_0000_0006,
  sql: 0x13_7000_0006,
  true: 0x13_7000_0007,
  false: 0x13_7000_0008,
  correlation: 0x13_7000_0009,
} as const;
const COMPATIBILITY_LEVEL = 20;

export function subscriptionAt({ entity, isDeadLetterQueue, address }: Endpoint): Entity {
  if (entity.kind === 'subscription' && !isDeadLetterQueue) return entity;
  throw notAllowed(`'${address.path}' has no rules, because it is not a subscription.`);
}

function readValue(name: string, given: Value): RuleValue {
  const value = fromAmqp(given);
  if (typeof value === 'string') return { type: 'string', value };
  if (typeof value === 'boolean') return { type: 'boolean', value: String(value) };
  if (value !== null) {
    if (isInteger(value))
      return {
        type: value.type !== 'long' && fits('int', value.value) ? 'int' : 'long',
        value: String(value.value),
      };
    if (isReal(value)) return { type: 'double', value: String(value.value).replace('Infinity', 'INF') };
    if (value.type === 'TimeSpan') return { type: 'duration', value: formatIsoDuration(value.value) };
    if (isTemporal(value)) return { type: 'dateTime', value: formatTime(value.value) };
    if (value.type === 'Guid') return { type: 'guid', value: value.value };
  }
  throw badArgument(
    `A correlation filter cannot test the property '${name.slice(0, 100)}' against this ${given.type}. ` +
      'Use a string, number, boolean, time, duration or UUID.',
  );
}

function partOf(request: Arguments, name: string): Arguments | undefined {
  const fields = request.optional(name, as.fields);
  return fields && new Arguments(fields);
}

function readSql(part: Arguments): SqlText {
  return { kind: 'sql', expression: part.required('expression', as.text) };
}

function readFilter(description: Arguments): RuleFilter {
  const sql = partOf(description, 'sql-filter');
  const correlation = partOf(description, 'correlation-filter');
  if (sql !== undefined && correlation === undefined) return readSql(sql);
  if (sql !== undefined || correlation === undefined)
    throw badArgument("A rule needs either 'sql-filter' or 'correlation-filter'.");
  const fields = CORRELATION_FIELDS.map((field) => {
    const key = field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    return [field, correlation.optional(key, as.text) ?? ''] as const;
  });
  const properties = correlation.optional('properties', as.fields) ?? NO_FIELDS;
  return {
    kind: 'correlation',
    ...Object.fromEntries(fields.filter(([, value]) => value !== '')),
    properties: Array.from(properties, ([name, value]) => ({ name, ...readValue(name, value) })),
  };
}

export function readRule(request: Arguments, createdAt: number): Rule {
  const description = new Arguments(request.required('rule-description', as.fields));
  const action = partOf(description, 'sql-rule-action');
  return {
    name: request.required('rule-name', as.text),
    filter: readFilter(description),
    ...(action && { action: readSql(action) }),
    createdAt,
  };
}

const described = (kind: keyof typeof DESCRIPTORS, fields: readonly Value[]): Value =>
  of.described(DESCRIPTORS[kind], of.list(fields));

/** The protocol has no place for SQL parameters. */
const sqlFields = ({ expression }: SqlText): Value[] => [of.string(expression), of.int(COMPATIBILITY_LEVEL)];

function filterFields(filter: RuleFilter): readonly Value[] {
  if (filter.kind !== 'correlation') return filter.kind === 'sql' ? sqlFields(filter) : [];
  const properties = new Map(
    filter.properties?.map((property) => [property.name, toAmqp(compileValue(property))]),
  );
  return [...CORRELATION_FIELDS.map((field) => optional(filter[field], of.string)), of.stringMap(properties)];
}

export function writeRule({ name, filter, action, createdAt }: Rule): Value {
  return described('rule', [
    described(filter.kind, filterFields(filter)),
    action === undefined ? described('emptyAction', []) : described('sqlAction', sqlFields(action)),
    of.string(name),
    of.timestamp(createdAt),
  ]);
}
