import { parseExactJson, stringifyExactJson } from '../../../../../base/exact-json.ts';
import { compileAvroNodes } from '../../../../kit/schemas/avro-compile.ts';
import type { AvroNode } from '../../../../kit/schemas/avro-node.ts';
import { parseSchemaJson } from '../json-text.ts';
import { FORMAT_LIMITS } from '../limits.ts';
import type { Dependencies } from '../references.ts';
import { canonicalAvro, comparableAvro, selfContainedAvro } from './canonical.ts';
import { linkAvro } from './link.ts';

/** Strings and comments, terminated or not. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|\/\/[^\r\n]*|\/\*[^]*?(?:\*\/|$)/g;

export interface ParsedAvro {
  readonly type: 'AVRO';
  readonly root: AvroNode;
  readonly nodes: readonly AvroNode[];
  /** The definition, with each referenced type written out where it is first used. */
  readonly json: unknown;
  /** The text to store. Two definitions that differ only in their spelling have the same text. */
  print(normalize: boolean): string;
  /** The text of a definition that needs no references. */
  printResolved(): string;
  /** The same with references or with their types written out, and for any order of properties. */
  identity(): string;
}

export function parseAvro(written: string, dependencies: Dependencies): ParsedAvro {
  const text = withoutComments(written);
  const referenced = [...dependencies.values()].map(withoutComments);
  const json = selfContainedAvro(parseSchemaJson(text), referenced.map(parseSchemaJson));
  const exact = (): unknown => selfContainedAvro(parseExactJson(text), referenced.map(parseExactJson));
  const nodes = compileAvroNodes(json, FORMAT_LIMITS.avroSizeMax, linkAvro);
  return {
    type: 'AVRO',
    root: nodes[0],
    nodes,
    json,
    print: (normalize) => stringifyExactJson(canonicalAvro(parseExactJson(text), normalize)),
    printResolved: () => stringifyExactJson(canonicalAvro(exact(), false)),
    identity: () => stringifyExactJson(comparableAvro(exact())),
  };
}

/** Avro's Java parser allows comments. Spaces replace them, so that an error has the right position. */
function withoutComments(text: string): string {
  return text.replace(TOKENS, (token) => (token.startsWith('"') ? token : ' '.repeat(token.length)));
}
