// Converts Valibot schemas for the OpenAPI document: those that the routes validate requests with, and those of the responses.
import { toJsonSchema, toJsonSchemaDefs, type JsonSchema } from '@valibot/to-json-schema';
import type * as v from 'valibot';
import type { ResponseName } from '../../src/ops/api/responses/json.ts';
import * as responses from '../../src/ops/api/responses/schemas.ts';

export type Schema = Readonly<Record<string, unknown>>;
type Descriptions = Readonly<Record<string, string>>;

/** The schemas of all responses, by name. */
export const RESPONSE_SCHEMAS = toJsonSchemaDefs(responses, {
  target: 'draft-2020-12',
  overrideRef: ({ referenceId }) => reference(referenceId).$ref,
  overrideSchema: ({ valibotSchema, jsonSchema }): JsonSchema | undefined => {
    if (valibotSchema.type !== 'record') return undefined;
    // That names are strings and that further fields may hold anything goes without saying.
    const { propertyNames: _names, additionalProperties: values = {}, ...rest } = jsonSchema;
    return Object.keys(values).length === 0 ? rest : { ...rest, additionalProperties: values };
  },
});

/** The request schemas that `named` has added to the document's components. */
export const REQUEST_SCHEMAS: Record<string, Schema> = {};

export function named(name: string, schema: Schema): Schema {
  REQUEST_SCHEMAS[name] = schema;
  return reference(name);
}

export function reference(name: string): { readonly $ref: string } {
  return { $ref: `#/components/schemas/${name}` };
}

/** Converts a route's schema, and adds descriptions to its fields. A path such as `messages.body` also leads through lists. */
export function fromShape(shape: v.GenericSchema, descriptions: Descriptions = {}): Schema {
  const schema = convert(shape);
  for (const [path, description] of Object.entries(descriptions)) {
    const field = path
      .split('.')
      .reduce<Converted | undefined>((at, name) => (at?.items ?? at)?.properties?.[name], schema);
    if (field === undefined) throw new Error(`Cannot describe '${path}': the request has no such field`);
    field.description = description;
  }
  return schema;
}

/** Converts the schema of a query string to a list of parameters. */
export function query(shape: v.GenericSchema, descriptions: Descriptions = {}): Schema[] {
  const { properties = {}, required = [] } = fromShape(shape, descriptions) as Converted;
  return Object.entries(properties).map(([name, { description, ...schema }]) => ({
    name,
    in: 'query',
    description,
    ...(required.includes(name) && { required: true }),
    ...(schema.type === 'array' && { explode: false }),
    // A route gives the default of a number as the text that it would read.
    schema:
      schema.type === 'integer' && 'default' in schema
        ? { ...schema, default: Number(schema.default) }
        : schema,
  }));
}

type Converted = {
  type?: string;
  description?: string;
  default?: unknown;
  items?: Converted;
  properties?: Record<string, Converted>;
  required?: string[];
};

function convert(shape: v.GenericSchema): Converted {
  const { $schema: _dialect, ...schema } = toJsonSchema(shape, {
    target: 'draft-2020-12',
    // A pipeline counts from its last schema, so that a number in a query is a number and not text.
    typeMode: 'output',
    ignoreActions: ['transform', 'raw_transform'],
    overrideSchema: ({ valibotSchema: { type } }) => {
      if (type === 'custom') return { type: 'object' };
      return type === 'bigint' ? { type: 'integer' } : undefined;
    },
    overrideAction: ({ valibotAction: action, jsonSchema }) => {
      if (action.type === 'max_value' && jsonSchema.maximum === Number.MAX_SAFE_INTEGER)
        return { type: 'integer', minimum: jsonSchema.minimum ?? 0 };
      const values = (action as { metadata?: { tableOf?: v.GenericSchema } }).metadata?.tableOf;
      return values && { type: 'object', additionalProperties: convert(values) as object };
    },
  });
  return schema as Converted;
}

/** A schema, or the name of one in `src/ops/api/responses`. */
export type Body = ResponseName | Schema;

export interface Operation {
  /** The `operationId`, from which generated clients take their method names. */
  readonly id: string;
  readonly summary: string;
  readonly description?: string;
  readonly query?: readonly Schema[];
  readonly body?: Body;
  /** By status: its description, its body unless it has none, and the body's media type unless it is JSON. */
  readonly responses: Readonly<Record<number, readonly [description: string, body?: Body, type?: string]>>;
  /** The error statuses that this operation has, besides those that all have. */
  readonly errors?: readonly (404 | 409 | 412)[];
  /** Absent: the access rules of the channels apply. */
  readonly access?: 'public' | 'administrator';
}

/** The operations of one tag, by method and path. */
export interface Topic {
  readonly name: string;
  readonly description: string;
  readonly operations: Readonly<Record<`${string} /${string}`, Operation>>;
}
