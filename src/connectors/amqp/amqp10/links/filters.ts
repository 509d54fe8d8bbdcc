/** The filters of a source: which messages to deliver, and where to start in a stream. */
import type { AttachRequest } from '../../../../transport/amqp10/dialect.ts';
import { readSelectable, selectorOf } from '../../../../transport/amqp10/jms-selector.ts';
import {
  readFields,
  readHeader,
  readProperties,
  type Properties,
} from '../../../../transport/amqp10/message/read.ts';
import { splitMessage, type Sections } from '../../../../transport/amqp10/message/sections.ts';
import { compileSelector } from '../../../../transport/amqp10/selector.ts';
import { decimalText } from '../../../../transport/amqp10/types/decimal.ts';
import { AmqpError, CONDITIONS } from '../../../../transport/amqp10/types/errors.ts';
import { as, of, type Fields, type Value } from '../../../../transport/amqp10/types/value.ts';
import type { FieldValue } from '../../wire/field-table.ts';
import { fieldOf } from '../messages/field-values.ts';

type Test = (message: Sections, now: number) => boolean;

export interface Filters {
  /** The filters that are in effect, for the answer. */
  readonly applied: Fields;
  /** The consumer's `x-stream-offset`. */
  readonly offset: FieldValue | undefined;
  /** Undefined: every message is delivered. */
  readonly matches: ((pieces: readonly Buffer[], now: number) => boolean) | undefined;
}

const FILTER_FIELDS_MAX = 16;
const DEFAULT_PRIORITY = 4;
const NAMES_BY_CODE: Readonly<Record<number, string>> = {
  0x120: 'amqp:sql-filter',
  0x173: 'amqp:properties-filter',
  0x174: 'amqp:application-properties-filter',
};

const text = (value: string | undefined): Value | undefined =>
  value === undefined ? undefined : of.string(value);
const long = (value: number | undefined): Value | undefined =>
  value === undefined ? undefined : of.long(value);

const PROPERTY_READERS = new Map<string, (properties: Properties) => Value | undefined>([
  ['message-id', (one) => one.messageId],
  ['user-id', (one) => one.userId && of.binary(one.userId)],
  ['to', (one) => text(one.to)],
  ['subject', (one) => text(one.subject)],
  ['reply-to', (one) => text(one.replyTo)],
  ['correlation-id', (one) => one.correlationId],
  ['content-type', (one) => text(one.contentType)],
  ['content-encoding', (one) => text(one.contentEncoding)],
  ['absolute-expiry-time', (one) => long(one.absoluteExpiryTime)],
  ['creation-time', (one) => long(one.creationTime)],
  ['group-id', (one) => text(one.groupId)],
  ['group-sequence', (one) => long(one.groupSequence)],
  ['reply-to-group-id', (one) => text(one.replyToGroupId)],
]);

/**
 * As the standard says, a filter that is unknown or malformed is left out of the answer, and the client decides whether to go on. JMS
 * clients do not look, so a malformed JMS selector throws.
 */
export function readFilters(request: Pick<AttachRequest, 'source'>, isStream: boolean): Filters {
  const jms = selectorOf(request);
  const applied = new Map<string, Value>(jms?.filter);
  const values = new Map<string, Value>();
  const tests: Test[] = jms ? [(message, now) => jms.matches(readSelectable(message), now)] : [];
  for (const [key, filter] of request.source?.filter ?? []) {
    const descriptor = filter.type === 'described' ? filter.descriptor : of.symbol(key);
    const name = as.text(descriptor) ?? NAMES_BY_CODE[as.integer(descriptor) ?? 0] ?? '';
    if (!isStream && name.startsWith('rabbitmq:stream-')) continue;
    const value = as.undescribed(filter) as Value;
    const test = values.has(name) ? undefined : testOf(name, value, values);
    if (test === undefined) continue;
    values.set(name, value);
    applied.set(key, filter);
    if (test !== 'none') tests.push(test);
  }
  const offset = values.get('rabbitmq:stream-offset-spec');
  const matches: Filters['matches'] = (pieces, now) => {
    const message = splitMessage(Buffer.concat(pieces));
    return tests.every((test) => test(message, now));
  };
  return { applied, offset: offset && fieldOf(offset), matches: tests.length === 0 ? undefined : matches };
}

/** `none`: the filter is in effect, but tests nothing itself. `values` will have all filters by the time that a test runs. */
function testOf(name: string, value: Value, values: Fields): Test | 'none' | undefined {
  switch (name) {
    case 'rabbitmq:stream-offset-spec':
      return value.type === 'timestamp' || as.text(value) !== undefined || (as.bigint(value) ?? -1n) >= 0n
        ? 'none'
        : undefined;
    case 'rabbitmq:stream-match-unfiltered':
      return value.type === 'boolean' ? 'none' : undefined;
    case 'rabbitmq:stream-filter': {
      const wanted = new Set((as.items(value) ?? [value]).map(as.text));
      return (message) => {
        const found = as.text(readFields(message.messageAnnotations).get('x-stream-filter-value')) ?? '';
        return found === ''
          ? as.boolean(values.get('rabbitmq:stream-match-unfiltered')) === true
          : wanted.has(found);
      };
    }
    case 'amqp:properties-filter':
      return fieldsTest(
        value,
        (field) => PROPERTY_READERS.has(field),
        (message) => {
          const properties = readProperties(message.properties);
          return { get: (field) => PROPERTY_READERS.get(field)?.(properties) };
        },
      );
    case 'amqp:application-properties-filter':
      return fieldsTest(
        value,
        () => true,
        (message) => readFields(message.applicationProperties),
      );
    case 'amqp:sql-filter':
      return sqlTest(as.text(value) ?? '');
    default:
      return undefined;
  }
}

function fieldsTest(
  value: Value,
  isKnown: (field: string) => boolean,
  read: (message: Sections) => Pick<Fields, 'get'>,
): Test | undefined {
  const wanted = [...(as.fields(value) ?? [])];
  const isValid = wanted.every(([field, one]) => isKnown(field) && !/^&(?![ps]:|&)/.test(as.text(one) ?? ''));
  if (!isValid || wanted.length === 0 || wanted.length > FILTER_FIELDS_MAX) return undefined;
  return (message) => {
    const found = read(message);
    return wanted.every(([field, one]) => isLike(found.get(field), one));
  };
}

/** A null stands for any value. A string that begins with `&p:` is a prefix, and one with `&s:` a suffix. */
function isLike(found: Value | undefined, wanted: Value): boolean {
  if (found === undefined) return false;
  if (wanted.type === 'null') return true;
  if (wanted.type === 'string' && wanted.value.startsWith('&')) {
    const [given, affix] = [as.text(found), wanted.value.slice(3)];
    if (wanted.value[1] === '&') return given === wanted.value.slice(1);
    return (wanted.value[1] === 'p' ? given?.startsWith(affix) : given?.endsWith(affix)) === true;
  }
  const [a, b] = [found, wanted].map((one) => {
    const decimal = decimalText(one);
    return decimal === undefined ? one.value : Number(decimal);
  });
  if (Buffer.isBuffer(a) && Buffer.isBuffer(b)) return a.equals(b);
  const isNumber = (one: unknown): one is number | bigint =>
    typeof one === 'number' || typeof one === 'bigint';
  return isNumber(a) && isNumber(b) ? a <= b && a >= b : a === b;
}

function sqlTest(source: string): Test | undefined {
  try {
    const matches = compileSelector(source);
    return (message, now) => matches({ field: (name) => sqlField(message, name), now });
  } catch (caught) {
    if (caught instanceof AmqpError && caught.condition === CONDITIONS.invalidField) return undefined;
    throw caught;
  }
}

/** A name may begin with its section, in full or as one letter. Without one it is an application property. */
function sqlField(message: Sections, name: string): Value | undefined {
  const [, section, field = name] =
    /^(h|header|p|properties|a|application_properties)\.(.+)$/s.exec(name) ?? [];
  if (section?.startsWith('h') === true)
    return field === 'priority'
      ? of.ubyte(readHeader(message.header).priority ?? DEFAULT_PRIORITY)
      : undefined;
  if (section?.startsWith('p') === true)
    return PROPERTY_READERS.get(field.replaceAll('_', '-'))?.(readProperties(message.properties));
  return readFields(message.applicationProperties).get(field);
}
