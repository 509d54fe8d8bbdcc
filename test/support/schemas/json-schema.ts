import { relatedPairs, type Choose } from './decisions.ts';

const TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object'];
const SCALARS = [null, true, 0, 1, 2, 1.5, '', 'a', 'bb'];
const MEMBERS = [null, 1, 1.5, 'a', [], { a: 1 }];

/** Documents that tell most of the generated schemas apart. */
export const DOCUMENTS: readonly unknown[] = [
  ...SCALARS,
  [],
  {},
  ...[...SCALARS, [], {}].flatMap((value) => [
    [value],
    ...['a', 'b', 'ab', 'c'].map((key) => ({ [key]: value })),
  ]),
  ...MEMBERS.flatMap((a) => MEMBERS.flatMap((b) => [[a, b], { a, b }])),
];

/** A place with `!` is inside a negation or a condition, and gets no `oneOf`. Only a place with `/` may refer to a definition. */
function subschema(pick: Choose, place: string, depth: number): unknown {
  const inner = (name: string): unknown => subschema(pick, place + name, depth - 1);
  const maybe = (name: string, ...values: unknown[]): object => ({
    [name]: pick(`${place} ${name}`, [undefined, ...values]),
  });
  const list = (name: string): unknown[] =>
    pick(`${place} count`, [[1], [1, 2], [1, 2], [3, 2, 1]]).map((n) => inner(`${name}${n}`));
  const leaves = [
    () => maybe('type', ...TYPES),
    () => maybe('type', ...TYPES, ['null', 'string'], ['integer', 'object']),
    () => maybe('enum', [1, 'a'], [1], [null, 1, 'a']),
    () => maybe('const', 1, 'a'),
    () => ({ ...maybe('minimum', 0, 1), ...maybe('exclusiveMaximum', 1, 2), ...maybe('multipleOf', 1, 2) }),
    () => ({ ...maybe('maxLength', 1, 2), ...maybe('pattern', '^a') }),
    () => maybe('required', ['a'], ['a', 'b']),
  ];
  const containers = [
    () => ({
      properties: { a: inner('/a'), ...maybe('b', inner('/b')) },
      ...maybe('additionalProperties', false, inner('/o')),
    }),
    () => ({
      patternProperties: { ...maybe('^a', inner('/p')), ...maybe('^b', inner('/q')) },
      ...maybe('additionalProperties', false),
    }),
    () => ({ dependencies: maybe('a', ['b'], inner('d')), ...maybe('propertyNames', { maxLength: 1 }) }),
    () => ({
      ...maybe('items', inner('/i'), list('/t')),
      ...maybe('additionalItems', false),
      ...maybe('uniqueItems', true),
    }),
    () => ({ contains: inner('!c'), ...maybe('minContains', 0, 2), ...maybe('maxContains', 2, 1) }),
    () => ({ allOf: list('l') }),
    () => ({ anyOf: list('y') }),
    () => ({ [place.includes('!') ? 'anyOf' : 'oneOf']: list('y') }),
    () => ({ not: inner('!n') }),
    () => ({ if: inner('!f'), then: inner('h'), ...maybe('else', inner('e')) }),
  ];
  if (/^[^!]*\/[^!]*$/.test(place) && pick(`${place} ref`, [true, false, false, false]))
    return { $ref: '#/definitions/shared' };
  const kinds = depth === 0 ? leaves : [...leaves, ...containers, ...containers];
  return {
    ...pick(`${place} first`, kinds)(),
    ...pick(`${place} both`, [() => ({}), pick(`${place} second`, kinds)])(),
  };
}

function document(pick: Choose): object {
  const root = subschema(pick, '', pick('depth', [1, 2, 2, 3])) as object;
  return JSON.stringify(root).includes('$ref')
    ? { ...root, definitions: { shared: subschema(pick, 's', 1) } }
    : root;
}

export const jsonSchemaPairs = relatedPairs((pick) => JSON.stringify(document(pick)));

const ODD_SCHEMAS = [
  true,
  'string',
  { type: 'text' },
  { type: 'string', required: true },
  { type: 'object', required: true },
  { type: 'string', format: 'unheard-of', nullable: true },
  { type: 'string', maxLength: '5' },
  { type: 'object', properties: [] },
  { enum: [] },
  { anyOf: [] },
  { $ref: '#/definitions/missing' },
  { properties: { $ref: { type: 'string' }, id: { type: 'string' } } },
];

/** Schemas with an unusual or invalid part, which is either used or only defined. */
export const oddJsonSchemas = relatedPairs((pick) => {
  const schema: { definitions?: object } = document(pick);
  return JSON.stringify({
    ...schema,
    ...pick('used', [{}, { properties: { odd: { $ref: '#/definitions/odd' } } }]),
    definitions: { ...schema.definitions, odd: pick('odd', ODD_SCHEMAS) },
  });
}).map(([text]) => text);
