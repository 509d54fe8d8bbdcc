import { globMatcher } from '../../base/glob.ts';
import type { Steps } from '../../base/slices.ts';
import type { RouteFilter } from './definition.ts';
import {
  formatBytes,
  NO_BODY,
  type Attribute,
  type PortableMessage,
} from '../../connectors/kit/portable/message.ts';
import type { FilterVerdict, PatternCompiler } from '../../connectors/kit/resources/route-endpoints.ts';
import { BrokerError } from '../../core/errors.ts';

/** The characters of a message's value that a reason quotes. */
const QUOTED_CHARS_MAX = 100;

interface Condition {
  readonly name: string;
  /** `*` stands for any text. */
  readonly patterns: readonly string[];
  /** The ways to write the message's value. Empty if it has none. */
  readonly textsOf: (message: PortableMessage) => readonly string[];
}

function conditionsOf({ attributes = {}, key = '' }: RouteFilter = {}): readonly Condition[] {
  const conditions = Object.entries(attributes).map(([name, wanted]): Condition => ({
    name,
    patterns: [wanted].flat().map(String),
    textsOf: (message) => attributeTexts(message.attributes.findLast((one) => one.name === name)),
  }));
  if (key === '') return conditions;
  return [
    ...conditions,
    {
      name: 'key',
      patterns: [key].flat().map(String),
      textsOf: (one) => (one.key ? [formatBytes(one.key)] : []),
    },
  ];
}

/** Some clients send text as bytes. */
function attributeTexts(attribute: Attribute | undefined): readonly string[] {
  if (attribute === undefined) return [];
  const { type, value } = attribute;
  return type === 'binary' ? [value, formatBytes(Buffer.from(value, 'base64'))] : [value];
}

function describeCondition({ name, patterns }: Condition): string {
  return `${name} = ${patterns.join(' or ')}`;
}

/** '' if there is none. */
function bodyPattern({ body = '' }: RouteFilter = {}): string {
  return typeof body === 'string' ? body : JSON.stringify(body);
}

/** A filter in a few words, or '' if it takes everything. */
export function filterText(filter: RouteFilter | undefined): string {
  const pattern = bodyPattern(filter);
  return [
    ...conditionsOf(filter).map(describeCondition),
    ...(pattern === '' ? [] : [`body ${pattern}`]),
  ].join(', ');
}

/** Attributes which say that a body is not the text that it may seem to be. */
const ENCODING_ATTRIBUTE = /^(?:content-?encoding|__value_schema_id|googclient_schemaencoding)$/i;
const NO_ENCODING = /^(?:utf-?8|(?:us-)?ascii|identity|json|)$/i;

export interface CompiledFilter {
  /** Why the attributes leave a message out, apart from the one named `ignored`. */
  readonly attributes: (message: PortableMessage, ignored?: string) => string | undefined;
  readonly key: (message: PortableMessage) => string | undefined;
  readonly body: ((message: PortableMessage) => Steps<FilterVerdict>) | undefined;
}

/** Throws `invalid-argument`. */
export function compileFilter(
  filter: RouteFilter | undefined,
  compilePattern: PatternCompiler | undefined,
): CompiledFilter {
  const pattern = bodyPattern(filter);
  if (pattern !== '' && compilePattern === undefined)
    throw new BrokerError('invalid-argument', 'This broker has no connector with patterns for filter.body.');
  const match = pattern === '' ? undefined : compilePattern?.(pattern);
  return {
    attributes: compileConditions({ attributes: filter?.attributes }),
    key: compileConditions({ key: filter?.key }),
    body: match && ((message) => match(message.body ?? NO_BODY, () => declaresEncoding(message))),
  };
}

function compileConditions(filter: RouteFilter): CompiledFilter['attributes'] {
  const conditions = conditionsOf(filter).map((one) => ({ ...one, matchers: one.patterns.map(globMatcher) }));
  return (message, ignored) => {
    for (const condition of conditions) {
      const { name, matchers, textsOf } = condition;
      const texts = textsOf(message);
      if (name === ignored || texts.some((text) => matchers.some((matches) => matches(text)))) continue;
      const [value] = texts;
      const found = value === undefined ? `no ${name}` : `${name} = ${value.slice(0, QUOTED_CHARS_MAX)}`;
      return `needs ${describeCondition(condition)}, and the message has ${found}`;
    }
    return undefined;
  };
}

function declaresEncoding({ properties, attributes }: PortableMessage): boolean {
  return (
    !NO_ENCODING.test(properties['content-encoding'] ?? '') ||
    attributes.some(({ name, value }) => ENCODING_ATTRIBUTE.test(name) && !NO_ENCODING.test(value))
  );
}
