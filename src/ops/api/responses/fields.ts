// The building blocks of the response schemas. Each takes the description that the OpenAPI document shows.
// Only the CLI runs these schemas, and it may talk to a broker of another version. So they accept unknown fields and choices.
import * as v from 'valibot';

function described<S extends v.GenericSchema>(schema: S, description: string | undefined): S {
  // A description changes neither the schema's type nor its entries.
  return description === undefined ? schema : (v.pipe(schema, v.description(description)) as unknown as S);
}

export function text(description?: string): v.GenericSchema<string> {
  return described(v.string(), description);
}

export function integer(description?: string): v.GenericSchema<number> {
  return described(v.pipe(v.number(), v.metadata({ type: 'integer' })), description);
}

export function number(description?: string): v.GenericSchema<number> {
  return described(v.number(), description);
}

export function boolean(description?: string): v.GenericSchema<boolean> {
  return described(v.boolean(), description);
}

export function time(description = ''): v.GenericSchema<number> {
  return v.pipe(integer(`${description} Unix time in milliseconds.`.trim()), v.metadata({ format: 'int64' }));
}

export function choice<const T extends string>(
  values: readonly T[],
  description?: string,
): v.GenericSchema<T> {
  return described(
    v.pipe(v.string(), v.metadata({ enum: values })),
    description,
  ) as unknown as v.GenericSchema<T>;
}

export function list<T>(items: v.GenericSchema<T>, description?: string): v.GenericSchema<readonly T[]> {
  return described(v.array(items), description);
}

export function map<T>(
  values: v.GenericSchema<T>,
  description?: string,
): v.GenericSchema<Readonly<Record<string, T>>> {
  return described(v.record(v.string(), values), description);
}

/** An object whose fields the document does not list. */
export function anyObject(description?: string): v.GenericSchema<object> {
  return map(v.unknown(), description);
}

export function object<E extends v.ObjectEntries>(
  entries: E,
  description?: string,
): v.ObjectSchema<E, undefined> {
  // The type leaves out the unknown fields, so that a misspelt field in a handler does not compile.
  return described(v.looseObject(entries), description) as unknown as v.ObjectSchema<E, undefined>;
}

// The fields that responses of several topics share.

export const MESSAGE_COUNTS = { ready: integer(), delayed: integer(), inFlight: integer() };
export const EVENT_COUNTS = {
  sent: integer(),
  delivered: integer(),
  acknowledged: integer(),
  expired: integer(),
  deadLettered: integer(),
};
export const WARNINGS = { warnings: v.optional(list(text(), 'Hints for people.')) };
export const BODY = {
  body: text(),
  bodyEncoding: choice(['text', 'base64'], '`base64` when the body is not valid UTF-8.'),
  bytes: integer('The size of the whole body.'),
};

export const INSTANCE = {
  instance: v.optional(
    integer('With `messageId`, if several messages were sent with that id: which of them this is, from 1.'),
  ),
};
