import { BrokerError } from '../../../core/errors.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { asText } from '../../../input/files/scalars.ts';
import { isTable, readShape, type Table } from '../../../input/schemas/read.ts';
import { filled } from '../../kit/importer.ts';
import { ruleDefinition } from '../entities/definitions.ts';
import { checkRules } from '../entities/rule-lists.ts';
import { ruleOf } from '../resources/rule-definitions.ts';
import { CORRELATION_FIELDS } from '../rules/rule.ts';

/** They do not change what a SQL expression means. */
const SQL_OPTIONS = ['compatibilitylevel', 'requirespreprocessing'];

function refuse(place: string, reason: string): never {
  throw new ContentError(`${place}: the rule cannot be understood: ${reason}`);
}

/** The fields of an object that have a value, by name in lower case. */
export function fieldsOf(table: Table): Map<string, unknown> {
  return new Map(
    Object.entries(table).flatMap(([key, value]) =>
      value === null || value === undefined ? [] : [[key.toLowerCase(), value]],
    ),
  );
}

/** Returns the name of a declared rule. Throws ContentError if the broker would refuse it. */
export function checkedRule(place: string, subscription: string, rule: Table): string {
  const read = readShape(ruleDefinition, { topic: 'any', subscription, ...rule });
  if ('problems' in read) refuse(place, `${read.problems[0].path.join('.')} ${read.problems[0].text}`);
  try {
    checkRules(subscription, [ruleOf(read.value, 0)]);
  } catch (error) {
    if (error instanceof BrokerError) throw new ContentError(`${place}: ${error.message}`);
    throw error;
  }
  return read.value.name;
}

/** A declared rule for the properties of a rule in Config.json or in an ARM template, which differ only in case. Throws ContentError. */
export function declaredRule(place: string, name: string, properties: unknown): Table {
  const read = (value: unknown, what: string, known: readonly string[]): Map<string, unknown> => {
    if (value !== undefined && !isTable(value)) refuse(place, `${what} must be an object`);
    const stray = Object.entries(filled(value ?? {})).find(([key]) => !known.includes(key.toLowerCase()));
    if (stray !== undefined) refuse(place, `${stray[0]} is not known in ${what}`);
    return fieldsOf(value ?? {});
  };
  const fields = read(properties, 'its properties', [
    'filtertype',
    'sqlfilter',
    'correlationfilter',
    'filter',
    'action',
  ]);
  // ARM's API versions before 2017 have one `filter` of either kind.
  if (fields.has('filter')) {
    const filter = fields.get('filter');
    const key = isTable(filter) && fieldsOf(filter).has('sqlexpression') ? 'sqlfilter' : 'correlationfilter';
    if (fields.has(key)) refuse(place, 'it has two filters');
    fields.set(key, filter);
  }
  const sqlIn = (key: string): unknown =>
    read(fields.get(key.toLowerCase()), key, ['sqlexpression', ...SQL_OPTIONS]).get('sqlexpression');
  const known = [
    ...CORRELATION_FIELDS.map((field) => field.toLowerCase()),
    'subject',
    'properties',
    ...SQL_OPTIONS,
  ];
  const given = read(fields.get('correlationfilter'), 'CorrelationFilter', known);
  given.set('label', given.get('label') ?? given.get('subject'));
  const filters = filled({
    sqlFilter: sqlIn('SqlFilter'),
    correlationFilter: filled({
      ...Object.fromEntries(
        CORRELATION_FIELDS.map((field) => [
          field,
          asText(given.get(field.toLowerCase())) ?? given.get(field.toLowerCase()),
        ]),
      ),
      properties: given.get('properties'),
    }),
  });
  const type = asText(fields.get('filtertype'));
  const [only, other] = Object.keys(filters);
  if (type === undefined && (only === undefined || other !== undefined))
    refuse(place, 'it needs a FilterType, and a SqlFilter or a CorrelationFilter');
  if (type !== undefined && !/^(sql|correlation)(filter)?$/i.test(type))
    refuse(place, 'its FilterType must be Sql or Correlation');
  const chosen = /^sql/i.test(type ?? only ?? '') ? 'sqlFilter' : 'correlationFilter';
  if (!(chosen in filters))
    refuse(
      place,
      `its ${chosen === 'sqlFilter' ? 'SqlFilter has no SqlExpression' : 'CorrelationFilter has no condition'}`,
    );
  return filled({ name, [chosen]: filters[chosen], action: sqlIn('Action') });
}

/** Throws ContentError if `key` looks like a rule or a part of one. Skipping it would leave a subscription without its filter. */
export function refuseMisplacedRule(place: string, key: string): void {
  if (
    /^(\w*rules?|(sql|correlation)?filters?(type)?|sqlexpression|action)$/i.test(key) &&
    !/^authorization/i.test(key)
  )
    refuse(`${place}.${key}`, 'it is not where the format expects it');
}
