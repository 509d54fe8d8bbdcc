import { fromCanonicalBase64 } from '../../../base/base64.ts';
import { parseExactJson } from '../../../base/exact-json.ts';
import { invalidArgument } from '../../../core/errors.ts';
import type { Tags } from '../../../core/message.ts';
import { formerName } from '../../kit/resources/message-format.ts';
import { stringField, type FieldTable, type FieldValue } from '../wire/field-table.ts';
import { decodeProperties, encodeProperties, PROPERTY_ORDER, type Properties } from '../wire/properties.ts';
import { headersOf } from './event-view.ts';
import { HEADER_TYPES, headerTypeOf } from './header-types.ts';
import { fieldToJson, tableFromJson } from './json-headers.ts';

/** Longest name of a header, and longest text of a property. */
const SHORT_STRING_BYTES_MAX = 255;
/** Edited properties must fit in one frame of the size that clients use by default. */
const PROPERTIES_BYTES_MAX = 128_000;

/** The properties other than the headers, with their names in the specification, such as `correlation-id`. */
const SCALARS = PROPERTY_ORDER.flatMap(([property, type]) =>
  property === 'headers'
    ? []
    : { property, type, name: property.replace(/[A-Z]/, (char) => `-${char.toLowerCase()}`) },
);

/** The sign and the width of each integer type of a field table. */
const INTEGERS: Partial<Record<FieldValue['tag'], readonly [isSigned: boolean, bits: number]>> = {
  b: [true, 8],
  B: [false, 8],
  s: [true, 16],
  u: [false, 16],
  I: [true, 32],
  i: [false, 32],
  l: [true, 64],
  L: [true, 64],
  T: [false, 64],
};

/** The properties other than the headers as text, by their names in the specification. */
export function propertyTexts(properties: Properties): Record<string, string | undefined> {
  return Object.fromEntries(SCALARS.map(({ property, name }) => [name, properties[property]?.toString()]));
}

/** What becomes of a header whose new text is not of its type. */
type Retype = (name: string, field: FieldValue, text: string) => FieldValue;

const NUMBER_TAGS: readonly FieldValue['tag'][] = ['b', 'B', 's', 'u', 'I', 'i', 'l', 'L', 'f', 'd', 'D'];

/** Clients choose the smallest type that holds a number, so a number gets a wider type when it needs one. Other types cannot change. */
const keepKind: Retype = (name, field, text) => {
  if (field.tag === 'S' || field.tag === 'V') return stringField(text);
  const isNumber = NUMBER_TAGS.includes(field.tag);
  // A double would round an integer that is too large for 64 bits.
  const fraction = /^-?\d+$/.test(text) ? undefined : fieldLike({ tag: 'd', value: 0 }, text);
  const wider = isNumber ? (integerField('I', text) ?? integerField('l', text) ?? fraction) : undefined;
  if (wider !== undefined) return wider;
  throw invalidArgument(
    `The header '${name}' has the type ${headerTypeOf(field)}, but its new value is not ${isNumber ? 'a number of up to 64 bits' : 'of that type'}. To change its type, send a copy of the message.`,
  );
};

/** The property list of a message whose headers an operator has edited. Throws `invalid-argument`. */
export function withEditedHeaders(bytes: Uint8Array, headers: Tags): Uint8Array {
  return rewritten(bytes, { headers, texts: undefined, retype: keepKind });
}

/**
 * A property list with the headers and properties that these texts describe. Without a change, it is the same bytes. An unchanged
 * header keeps its value and its place, and a changed one keeps its type if the new text is of that type. Throws `invalid-argument`.
 */
export function editedProperties(
  bytes: Uint8Array,
  headers: Tags,
  texts: Readonly<Record<string, string>>,
): Uint8Array {
  return rewritten(bytes, { headers, texts, retype: (_name, _field, text) => stringField(text) });
}

interface Edit {
  readonly headers: Tags;
  /** Undefined: the other properties stay as they are. */
  readonly texts: Readonly<Record<string, string>> | undefined;
  readonly retype: Retype;
}

function rewritten(bytes: Uint8Array, { headers, texts, retype }: Edit): Uint8Array {
  const before = headersOf(bytes);
  const hasSameHeaders =
    before.size === headers.size && [...before].every(([name, text]) => headers.get(name) === text);
  const shown = propertyTexts(readable(bytes));
  const changed = texts === undefined ? [] : SCALARS.filter(({ name }) => texts[name] !== shown[name]);
  if (hasSameHeaders && changed.length === 0) return bytes;
  const properties = decodedForEdit(bytes);
  const edited = encodeProperties({
    ...properties,
    ...Object.fromEntries(changed.map((one) => [one.property, propertyOf(one, texts?.[one.name])])),
    ...(!hasSameHeaders && { headers: editedTable(properties.headers, before, headers, retype) }),
  });
  if (edited.length <= Math.max(PROPERTIES_BYTES_MAX, bytes.length)) return edited;
  throw invalidArgument(
    `The headers and properties of an edited AMQP message may have ${PROPERTIES_BYTES_MAX} bytes.`,
  );
}

/** The property list with these headers converted to their types. `texts` are their values. Throws `invalid-argument`. */
export function withHeaderTypes(bytes: Uint8Array, texts: Tags, types: Tags): Uint8Array {
  if (types.size === 0) return bytes;
  const properties = decodedForEdit(bytes);
  const headers = new Map(properties.headers);
  for (const [name, type] of types) {
    const field = headers.get(name);
    // A header that has the type already keeps what its text cannot say, such as the types inside a table.
    if (field === undefined || headerTypeOf(field) !== type)
      headers.set(name, typedField(name, type, texts.get(name) ?? ''));
  }
  return encodeProperties({ ...properties, headers });
}

function typedField(name: string, type: string, text: string): FieldValue {
  const tag = HEADER_TYPES.get(type);
  if (tag === undefined)
    throw invalidArgument(
      `The header '${name}' cannot have the type '${type}'. The types are: ${[...HEADER_TYPES.keys()].join(', ')}.`,
    );
  if (tag === 'S') return stringField(text);
  if (tag === 'V' && (text === '' || text === 'null')) return { tag, value: null };
  // `fieldLike` reads the value only of a table or an array, for the types of its members.
  const field = fieldLike({ tag, value: tag === 'F' ? new Map() : [] } as FieldValue, text);
  if (field === undefined)
    throw invalidArgument(`The value of the header '${name}' is not of the type ${type}.`);
  return field;
}

/**
 * A publish does not parse nested header values, so a malformed one can be stored. Such properties
 * are read as empty.
 */
export function readable(bytes: Uint8Array): Properties {
  try {
    return decodeProperties(bytes);
  } catch {
    return {};
  }
}

function decodedForEdit(bytes: Uint8Array): Properties {
  try {
    return decodeProperties(bytes);
  } catch (error) {
    throw invalidArgument(
      `The AMQP headers of this message cannot be changed, because they are malformed: ${(error as Error).message}`,
    );
  }
}

function propertyOf({ name, type }: (typeof SCALARS)[number], text: string | undefined): unknown {
  if (text === undefined) return undefined;
  if (type === 'shortstr') {
    if (Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX) return text;
    throw invalidArgument(`The AMQP property ${name} may have ${SHORT_STRING_BYTES_MAX} bytes.`);
  }
  const field = integerField(type === 'octet' ? 'B' : 'T', text);
  if (field !== undefined) return field.value;
  throw invalidArgument(
    `The AMQP property ${name} must be a whole number from 0${type === 'octet' ? ' to 255' : ''}.`,
  );
}

function editedTable(table: FieldTable | undefined, before: Tags, after: Tags, retype: Retype): FieldTable {
  const edited = new Map<string, FieldValue>();
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const text = after.get(name);
    if (text === undefined) continue;
    if (Buffer.byteLength(name) > SHORT_STRING_BYTES_MAX)
      throw invalidArgument(`The name of an AMQP header may have ${SHORT_STRING_BYTES_MAX} bytes.`);
    const former = formerName(name, before, after);
    const field = table?.get(former);
    if (field === undefined) edited.set(name, stringField(text));
    else
      edited.set(
        name,
        before.get(former) === text ? field : (fieldLike(field, text) ?? retype(name, field, text)),
      );
  }
  return edited;
}

/** A value of the same type as `field`, or undefined if the text is not of that type. */
function fieldLike(field: FieldValue, text: string): FieldValue | undefined {
  const { tag } = field;
  if (tag === 't') return text === 'true' || text === 'false' ? { tag, value: text === 'true' } : undefined;
  if (tag === 'f' || tag === 'd')
    return text.trim() !== '' && Number.isFinite(tag === 'f' ? Math.fround(Number(text)) : Number(text))
      ? { tag, value: Number(text) }
      : undefined;
  if (tag === 'x') {
    const value = fromCanonicalBase64(text);
    return value && { tag, value };
  }
  if (tag === 'D') {
    const [, whole = '', fraction = ''] = /^(-?\d{1,10})(?:\.(\d{1,10}))?$/.exec(text) ?? [];
    const unscaled = integerField('I', whole + fraction)?.value;
    return typeof unscaled === 'number' ? { tag, value: { scale: fraction.length, unscaled } } : undefined;
  }
  return tag === 'F' || tag === 'A' ? containerLike(field, text) : integerField(tag, text);
}

/** A table or an array from its JSON, in which the unchanged members keep their values. */
function containerLike(field: FieldValue, text: string): FieldValue | undefined {
  let parsed: FieldValue | undefined;
  try {
    parsed = tableFromJson({ value: parseExactJson(text) }).get('value');
  } catch {
    return undefined;
  }
  return parsed?.tag === field.tag ? merged(field, parsed) : undefined;
}

function merged(before: FieldValue | undefined, after: FieldValue): FieldValue {
  if (before === undefined) return after;
  if (before.tag === 'F' && after.tag === 'F')
    return {
      tag: 'F',
      value: new Map([...after.value].map(([name, one]) => [name, merged(before.value.get(name), one)])),
    };
  if (before.tag === 'A' && after.tag === 'A')
    return { tag: 'A', value: after.value.map((one, index) => merged(before.value[index], one)) };
  const [old, now] = [fieldToJson(before), fieldToJson(after)];
  if (JSON.stringify(old) === JSON.stringify(now)) return before;
  const text = typeof now === 'string' ? now : JSON.stringify(now);
  return (
    (typeof old === typeof now && typeof now !== 'object' ? fieldLike(before, text) : undefined) ?? after
  );
}

function integerField(tag: FieldValue['tag'], text: string): FieldValue | undefined {
  const [isSigned, bits] = INTEGERS[tag] ?? [];
  if (bits === undefined || !/^-?\d{1,20}$/.test(text)) return undefined;
  const value = BigInt(text);
  if ((isSigned === true ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value)) !== value)
    return undefined;
  return { tag, value: bits === 64 ? value : Number(value) } as FieldValue;
}
