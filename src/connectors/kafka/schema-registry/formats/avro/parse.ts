import { compileAvroNodes } from '../../../../kit/schemas/avro-compile.js';
import type { AvroNode } from '../../../../kit/schemas/avro-node.js';
import { parseSchemaJson, reprintJson } from '../json-text.js';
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
}

export function parseAvro(text: string, dependencies: Dependencies): ParsedAvro {
  const json = selfContainedAvro(parseSchemaJson(text), [...dependencies.values()].map(parseSchemaJson));
  const [root] = compileAvroNodes(json, FORMAT_LIMITS.avroSizeMax);
  return {
    type: 'AVRO',
    root,
    json,
    print: (normalize) => reprintJson(text, (written) => canonicalAvro(written, normalize)),
  };
}
