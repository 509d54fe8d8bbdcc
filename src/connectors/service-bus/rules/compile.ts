/** Checks rules and turns them into the form that is evaluated. */
import { invalidArgument } from '../../../core/errors.ts';
import type { CorrelationField, CorrelationFilter, Rule, RuleValues, SqlText } from './rule.ts';
import { CORRELATION_FIELDS } from './rule.ts';
import { SqlParser } from './sql/parser.ts';
import type { Predicate, Statement } from './sql/syntax.ts';
import type { Present } from './sql/values.ts';
import { fits, parseGuid } from './sql/values.ts';
import { parseIsoDuration, parseTime } from './ticks.ts';

export const EXPRESSION_CHARS_MAX = 1024;
/** The names and values of a filter's or an action's parameters, or of a correlation filter, together. */
export const VALUES_CHARS_MAX = 32_768;

export interface Correlation {
  readonly kind: 'correlation';
  readonly fields: readonly (readonly [CorrelationField, string])[];
  readonly properties: readonly { readonly name: string; readonly key: string; readonly value: Present }[];
}

export interface CompiledRule {
  readonly name: string;
  readonly filter: boolean | Predicate | Correlation;
  readonly action: readonly Statement[] | undefined;
}

const DOUBLE = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$|^(-?INF|NaN)$/i;

function parseValue({ type, value }: RuleValues[number]): Present | undefined {
  switch (type) {
    case 'string':
      return value;
    case 'int':
    case 'long':
      return /^[+-]?\d{1,20}$/.test(value) && fits(type, BigInt(value))
        ? { type, value: BigInt(value) }
        : undefined;
    case 'double':
      return DOUBLE.test(value) ? { type, value: Number(value.replace(/INF/i, 'Infinity')) } : undefined;
    case 'boolean':
      return /^(true|1)$/i.test(value) || (/^(false|0)$/i.test(value) ? false : undefined);
    case 'dateTime':
    case 'duration': {
      const ticks = (type === 'dateTime' ? parseTime : parseIsoDuration)(value);
      return ticks === undefined
        ? undefined
        : { type: type === 'dateTime' ? 'DateTime' : 'TimeSpan', value: ticks };
    }
    case 'guid':
      return /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value) ? parseGuid(value) : undefined;
  }
}

/** The value of a parameter or of a correlation filter's property. */
export function compileValue(stored: RuleValues[number]): Present {
  const value = parseValue(stored);
  if (value !== undefined) return value;
  throw invalidArgument(
    `The value '${stored.value.slice(0, 80)}' of '${stored.name}' is not a valid ${stored.type}.`,
  );
}

function compileValues(values: RuleValues, otherChars = 0): Correlation['properties'] {
  if (
    values.reduce((sum, { name, value }) => sum + name.length + value.length, otherChars) > VALUES_CHARS_MAX
  )
    throw invalidArgument(
      `The values of a filter or an action cannot have more than ${VALUES_CHARS_MAX} characters together.`,
    );
  const keys = new Set<string>();
  return values.map((stored) => {
    const key = stored.name.toLowerCase();
    if (keys.has(key))
      throw invalidArgument(`The name '${stored.name}' is given twice. Names in rules ignore case.`);
    keys.add(key);
    return { name: stored.name, key, value: compileValue(stored) };
  });
}

function compileSql<T>({ expression, parameters = [] }: SqlText, parse: (parser: SqlParser) => T): T {
  if (expression.length > EXPRESSION_CHARS_MAX)
    throw invalidArgument(
      `The SQL expression has ${expression.length} characters, and the limit is ${EXPRESSION_CHARS_MAX}.`,
    );
  const given = compileValues(parameters);
  const unused = new Set(given);
  const result = parse(
    new SqlParser(expression, (name) => {
      const parameter = given.find(({ key }) => key === name.toLowerCase());
      if (parameter === undefined)
        throw invalidArgument(
          `A parameter (${name}) used in the expression specified in SqlExpression is missing from the Parameters property.`,
        );
      unused.delete(parameter);
      return parameter.value;
    }),
  );
  const [first] = unused;
  if (first === undefined) return result;
  throw invalidArgument(
    `The specified parameter (${first.name}) in Parameters property was not used in the expression specified in SqlExpression.`,
  );
}

function compileCorrelation(filter: CorrelationFilter): Correlation {
  const fields = CORRELATION_FIELDS.flatMap((field) => {
    const value = filter[field];
    return value === undefined ? [] : [[field, value] as const];
  });
  const properties = compileValues(
    filter.properties ?? [],
    fields.reduce((sum, [, value]) => sum + value.length, 0),
  );
  if (fields.length + properties.length === 0)
    throw invalidArgument('At least one system or user property must be set for a correlation filter.');
  return { kind: 'correlation', fields, properties };
}

/** Throws an `invalid-argument` error that says what is wrong with the filter or the action. Call it before a rule is stored. */
export function compileRule({ name, filter, action }: Omit<Rule, 'createdAt'>): CompiledRule {
  return {
    name,
    filter:
      filter.kind === 'sql'
        ? compileSql(filter, (parser) => parser.filter())
        : filter.kind === 'correlation'
          ? compileCorrelation(filter)
          : filter.kind === 'true',
    action: action && compileSql(action, (parser) => parser.action()),
  };
}
