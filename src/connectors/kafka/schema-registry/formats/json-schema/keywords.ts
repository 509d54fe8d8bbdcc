import { isObject } from '../../../../../base/json.ts';

/** A JSON Schema of any draft from 4 to 2020-12. */
export type JsonSchema = boolean | JsonSchemaObject;
export type JsonSchemaObject = Readonly<Record<string, unknown>>;

const TYPES = new Set<unknown>(['null', 'boolean', 'object', 'array', 'number', 'integer', 'string']);

/** Keywords whose value is a schema or a list of schemas. */
const APPLICATORS = words(
  'items prefixItems additionalItems unevaluatedItems contains additionalProperties unevaluatedProperties propertyNames allOf anyOf oneOf not if then else',
);
/** Keywords whose value is an object of schemas. */
const SCHEMA_MAPS = words('properties patternProperties definitions $defs dependentSchemas dependencies');

const isCount = (value: unknown): boolean => Number.isInteger(value) && (value as number) >= 0;
const isNames = (value: unknown): boolean =>
  Array.isArray(value) && value.every((name) => typeof name === 'string');

/** The keywords, what their value must be, and the test of that. */
const SHAPES: readonly (readonly [ReadonlySet<string>, string, (value: unknown) => boolean])[] = [
  [
    words('type'),
    `one or more of ${[...TYPES].join(', ')}`,
    (value) => [value].flat().every((one) => TYPES.has(one)),
  ],
  [
    words('minLength maxLength minItems maxItems minProperties maxProperties'),
    'a whole number that is not negative',
    isCount,
  ],
  [words('minimum maximum'), 'a number', (value) => typeof value === 'number'],
  [words('multipleOf'), 'a number above 0', (value) => typeof value === 'number' && value > 0],
  [
    words('exclusiveMinimum exclusiveMaximum'),
    'a number',
    (value) => typeof value === 'number' || typeof value === 'boolean',
  ],
  [words('pattern $ref'), 'a string', (value) => typeof value === 'string'],
  [words('uniqueItems'), 'true or false', (value) => typeof value === 'boolean'],
  [words('required'), 'an array of names', isNames],
  [
    words('dependentRequired'),
    'an object with arrays of names',
    (value) => isObject(value) && Object.values(value).every(isNames),
  ],
  [words('enum allOf anyOf oneOf prefixItems'), 'an array', Array.isArray],
  [
    words('additionalItems additionalProperties contains propertyNames not if then else'),
    'a schema',
    isJsonSchema,
  ],
  [SCHEMA_MAPS, 'an object', isObject],
];

export function isJsonSchema(value: unknown): value is JsonSchema {
  return typeof value === 'boolean' || isObject(value);
}

export function hasSubschemas(keyword: string): boolean {
  return APPLICATORS.has(keyword) || SCHEMA_MAPS.has(keyword);
}

/** What is wrong with the value of one of the schema's own keywords. */
export function keywordProblem(schema: JsonSchemaObject): string | undefined {
  for (const [keyword, value] of Object.entries(schema)) {
    const shape = SHAPES.find(([keywords]) => keywords.has(keyword));
    if (shape !== undefined && !shape[2](value)) return `"${keyword}" must be ${shape[1]}`;
  }
  return undefined;
}

/** The values directly within a schema that must be schemas themselves, each with its path. */
export function* subschemasOf(schema: JsonSchemaObject): Iterable<readonly [string, unknown]> {
  for (const [keyword, value] of Object.entries(schema)) {
    if (APPLICATORS.has(keyword) && !Array.isArray(value)) yield [keyword, value];
    else if (APPLICATORS.has(keyword) || SCHEMA_MAPS.has(keyword)) {
      for (const [key, inner] of Object.entries(value as object))
        if (keyword !== 'dependencies' || !isNames(inner)) yield [`${keyword}/${key}`, inner];
    }
  }
}

function words(text: string): ReadonlySet<string> {
  return new Set(text.split(' '));
}
