import {
  CORRELATION_FIELDS,
  type Rule,
  type RuleFilter,
  type RuleValue,
  type RuleValues,
  type SqlText,
} from '../rules/rule.ts';
import {
  childOf,
  childrenOf,
  element,
  elements,
  SERVICE_BUS_NAMESPACES,
  readChildText,
  timeText,
  typeOf,
  type XmlElement,
} from './xml.ts';
import { badArgument } from '../errors.ts';

const VALUE_TYPES: readonly RuleValue['type'][] = [
  'string',
  'int',
  'long',
  'double',
  'boolean',
  'dateTime',
  'duration',
  'guid',
];
const PAIR = 'KeyValueOfstringanyType';
const COMPATIBILITY_LEVEL = 20;

const capitalized = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);

function readValues(parent: XmlElement | undefined): RuleValues {
  return childrenOf(parent).map((pair) => {
    const name = childOf(pair, 'Key')?.text;
    const value = childOf(pair, 'Value');
    if (name === undefined || value === undefined)
      throw badArgument(`Each ${PAIR} of a rule needs a Key and a Value.`);
    const given = typeOf(value) || 'string';
    const type = VALUE_TYPES.find((one) => one === given);
    if (type === undefined)
      throw badArgument(
        `The value of '${name.slice(0, 100)}' has the type '${given.slice(0, 100)}'. Use one of ${VALUE_TYPES.join(', ')}.`,
      );
    if (type === 'string') return { name, type, value: value.text };
    const text = value.text.trim();
    return {
      name,
      type,
      value: type === 'boolean' ? text.toLowerCase().replace(/^1$/, 'true').replace(/^0$/, 'false') : text,
    };
  });
}

function readSql(parent: XmlElement): SqlText {
  const parameters = readValues(childOf(parent, 'Parameters'));
  return {
    kind: 'sql',
    expression: readChildText(parent, 'SqlExpression') ?? '',
    ...(parameters.length > 0 && { parameters }),
  };
}

function readFilter(filter: XmlElement | undefined): RuleFilter {
  if (filter === undefined) return { kind: 'true' };
  const type = typeOf(filter);
  if (type === 'SqlFilter') return readSql(filter);
  if (type === 'TrueFilter' || type === 'FalseFilter')
    return { kind: type === 'TrueFilter' ? 'true' : 'false' };
  if (type !== 'CorrelationFilter')
    throw badArgument(
      `A Filter has the type '${type.slice(0, 100)}'. Use SqlFilter, CorrelationFilter, TrueFilter or FalseFilter.`,
    );
  const fields = CORRELATION_FIELDS.map(
    (field) => [field, readChildText(filter, capitalized(field))] as const,
  );
  return {
    kind: 'correlation',
    ...Object.fromEntries(fields.filter(([, value]) => value !== undefined)),
    properties: readValues(childOf(filter, 'Properties')),
  };
}

function readAction(action: XmlElement | undefined): SqlText | undefined {
  if (action === undefined) return undefined;
  const type = typeOf(action);
  if (type === 'SqlRuleAction') return readSql(action);
  if (type === 'EmptyRuleAction' || (type === '' && childrenOf(action).length === 0)) return undefined;
  throw badArgument(`An Action has the type '${type.slice(0, 100)}'. Use SqlRuleAction or EmptyRuleAction.`);
}

export function readRule(description: XmlElement, name: string, createdAt: number): Rule {
  const action = readAction(childOf(description, 'Action'));
  return { name, filter: readFilter(childOf(description, 'Filter')), ...(action && { action }), createdAt };
}

function writeValues(name: string, values: RuleValues = []): string {
  const pairs = values.map(({ name: key, type, value }) => {
    const schema =
      type === 'guid'
        ? 'http://schemas.microsoft.com/2003/10/Serialization/'
        : 'http://www.w3.org/2001/XMLSchema';
    // The JavaScript SDK needs the name `i:type` and a prefix of four characters.
    return element(PAIR, [
      element('Key', key),
      element('Value', value, { 'i:type': `d6p1:${type}`, 'xmlns:d6p1': schema }),
    ]);
  });
  return pairs.length === 0 ? '' : element(name, pairs);
}

function writeSql(name: string, type: string, { expression, parameters }: Omit<SqlText, 'kind'>): string {
  const fields = elements({ SqlExpression: expression, CompatibilityLevel: COMPATIBILITY_LEVEL });
  return element(name, [...fields, writeValues('Parameters', parameters)], { 'i:type': type });
}

function writeFilter(filter: RuleFilter): string {
  switch (filter.kind) {
    case 'true':
      return writeSql('Filter', 'TrueFilter', { expression: '1=1' });
    case 'false':
      return writeSql('Filter', 'FalseFilter', { expression: '1=0' });
    case 'sql':
      return writeSql('Filter', 'SqlFilter', filter);
    case 'correlation': {
      const fields = CORRELATION_FIELDS.map((field) => element(capitalized(field), filter[field]));
      return element('Filter', [...fields, writeValues('Properties', filter.properties)], {
        'i:type': 'CorrelationFilter',
      });
    }
  }
}

export function writeRule({ name, filter, action, createdAt }: Rule): string {
  return element(
    'RuleDescription',
    [
      writeFilter(filter),
      action === undefined
        ? element('Action', '', { 'i:type': 'EmptyRuleAction' })
        : writeSql('Action', 'SqlRuleAction', action),
      ...elements({ CreatedAt: timeText(createdAt), Name: name }),
    ],
    SERVICE_BUS_NAMESPACES,
  );
}
