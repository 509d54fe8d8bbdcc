import { parseExactJson, stringifyExactJson } from '../../../../../base/exact-json.js';
import { compileAvroNodes } from '../../../../kit/schemas/avro-compile.js';
import type { AvroNode } from '../../../../kit/schemas/avro-node.js';
import { parseSchemaJson } from '../json-text.js';
import { FORMAT_LIMITS } from '../limits.js';
import type { Dependencies } from '../references.js';
import { canonicalAvro, selfContainedAvro } from './canonical.js';

export interface ParsedAvro {
  readonly type: 'AVRO';
  readonly root: AvroNode;
  /** The definition, with each referenced type written out where it is first used. */
  readonly json: unknown;
  /** The text to store. Two definitions that differ only in their spelling have the same text. */
  print(normalize: boolean): string;
  /** The text of a definition that needs no references. */
  printResolved(): string;
}

export function parseAvro(text: string, dependencies: Dependencies): ParsedAvro {
  const json = selfContainedAvro(parseSchemaJson(text), [...dependencies.values()].map(parseSchemaJson));
  const [root] = compileAvroNodes(json, FORMAT_LIMITS.avroSizeMax);
  return {
    type: 'AVRO',
    root,
    json,
    print: (normalize) => stringifyExactJson(canonicalAvro(parseExactJson(text), normalize)),
    printResolved: () =>
      stringifyExactJson(
        canonicalAvro(
          selfContainedAvro(parseExactJson(text), [...dependencies.values()].map(parseExactJson)),
          false,
        ),
      ),
  };
}
