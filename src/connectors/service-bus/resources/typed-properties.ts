import { BrokerError } from '../../../core/errors.ts';
import { decimalText, parseDecimal } from '../../../transport/amqp10/types/decimal.ts';
import { of, type Value } from '../../../transport/amqp10/types/value.ts';
import { PROPERTY_TYPES } from '../presentation.ts';

type PropertyType = (typeof PROPERTY_TYPES)[number];

const INTEGER = /^-?\d{1,19}$/;

const READERS: Readonly<Record<PropertyType, (text: string) => Value | false>> = {
  string: of.string,
  int: (text) => INTEGER.test(text) && Number(text) === (Number(text) | 0) && of.int(Number(text)),
  long: (text) =>
    INTEGER.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text) && of.long(BigInt(text)),
  double: (text) =>
    text.trim() !== '' && (text === 'NaN' || !Number.isNaN(Number(text))) && of.double(Number(text)),
  decimal: (text) => parseDecimal(text) ?? false,
  boolean: (text) => (text === 'true' || text === 'false') && of.boolean(text === 'true'),
  timestamp: (text) =>
    /^\d{4}-\d\d-\d\d/.test(text) && !Number.isNaN(Date.parse(text)) && of.timestamp(Date.parse(text)),
  uuid: (text) => /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text) && of.uuid(text.toLowerCase()),
  binary: (text) => /^[\w+/-]*={0,2}$/.test(text) && of.binary(Buffer.from(text, 'base64')),
};

/** The nearest type that a form offers. */
export function propertyTypeOf(value: Value): PropertyType {
  const { type } = value;
  if (parseDecimal(decimalText(value) ?? '') !== undefined) return 'decimal';
  if (type === 'byte' || type === 'ubyte' || type === 'short' || type === 'ushort') return 'int';
  if (type === 'uint') return 'long';
  if (type === 'float') return 'double';
  return PROPERTY_TYPES.find((one) => one === type) ?? 'string';
}

/** Throws `invalid-argument` if the text is not a value of the type. */
export function propertyValueOf(name: string, text: string, type = 'string'): Value {
  const known = PROPERTY_TYPES.find((one) => one === type);
  if (known === undefined)
    throw new BrokerError(
      'invalid-argument',
      `The property '${name}' has the type '${type}'. The types are: ${PROPERTY_TYPES.join(', ')}.`,
    );
  const value = READERS[known](text);
  if (value === false)
    throw new BrokerError('invalid-argument', `The value of the property '${name}' is not a valid ${type}.`);
  return value;
}
