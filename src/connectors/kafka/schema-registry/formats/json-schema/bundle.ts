import { isObject } from '../../../../../base/json.ts';
import { subschemasOf, type JsonSchema, type JsonSchemaObject } from './keywords.ts';
import type { ParsedJsonSchema } from './parse.ts';

/** A validator would use these to resolve references or to choose a draft. The parser has done the first, and the root decides the second. */
const LINKING_KEYWORDS = [
  '$schema',
  '$id',
  'id',
  '$anchor',
  '$dynamicAnchor',
  '$dynamicRef',
  '$defs',
  'definitions',
];

/** A copy of the schema and its references as one document, in which each `$ref` points into `$defs`. Unused definitions are left out. */
export function bundleOf(parsed: ParsedJsonSchema): JsonSchemaObject {
  const { root, targets } = structuredClone({ root: parsed.root, targets: parsed.targets });
  const definitions = [...new Set([root, ...targets.values()])];
  const pointers = new Map(definitions.map((schema, index) => [schema, `#/$defs/${index}`]));
  const used = new Set<unknown>(definitions);
  // The loop also visits the subschemas that it adds.
  for (const schema of used) {
    if (!isObject(schema)) continue;
    for (const keyword of LINKING_KEYWORDS) Reflect.deleteProperty(schema, keyword);
    for (const [, inner] of subschemasOf(schema)) used.add(inner);
  }
  for (const [schema, target] of targets) Object.assign(schema, { $ref: pointers.get(target) });
  return {
    allOf: [{ $ref: pointers.get(root) }],
    $defs: Object.fromEntries<JsonSchema>(definitions.entries()),
  };
}
