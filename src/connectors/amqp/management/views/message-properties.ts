import * as v from 'valibot';
import type { Table } from '../../../../input/schemas/read.ts';
import type { Properties } from '../../wire/properties.ts';
import { fieldTable, read, shortText, wholeNumber } from '../json-input.ts';

const textOrNumber = v.pipe(
  v.unknown(),
  v.transform((value) => (typeof value === 'number' ? String(value) : value)),
  shortText,
);
const octet = v.pipe(wholeNumber, v.maxValue(255, 'must be at most 255'));

/** For each message property, its name in the API and its schema. */
const PROPERTIES: readonly (readonly [keyof Properties, string, v.GenericSchema])[] = [
  ['contentType', 'content_type', textOrNumber],
  ['contentEncoding', 'content_encoding', textOrNumber],
  ['correlationId', 'correlation_id', textOrNumber],
  ['replyTo', 'reply_to', textOrNumber],
  ['expiration', 'expiration', textOrNumber],
  ['messageId', 'message_id', textOrNumber],
  ['type', 'type', textOrNumber],
  ['userId', 'user_id', textOrNumber],
  ['appId', 'app_id', textOrNumber],
  ['clusterId', 'cluster_id', textOrNumber],
  ['headers', 'headers', fieldTable],
  ['deliveryMode', 'delivery_mode', octet],
  ['priority', 'priority', octet],
  ['timestamp', 'timestamp', v.pipe(wholeNumber, v.toBigint())],
];

export function propertiesOf(values: Table): Properties {
  const given = PROPERTIES.filter(([, name]) => values[name] !== undefined && values[name] !== null);
  return Object.fromEntries(
    given.map(([property, name, schema]) => [property, read(values, { [name]: schema })[name]]),
  );
}

/** The properties under their names in the API, with `headers` in place of the table of headers. */
export function propertiesToJson(properties: Properties, headers: unknown): Table {
  const shown = { ...properties, headers, timestamp: Number(properties.timestamp) };
  const given = PROPERTIES.filter(([property]) => properties[property] !== undefined);
  return Object.fromEntries(given.map(([property, name]) => [name, shown[property]]));
}
