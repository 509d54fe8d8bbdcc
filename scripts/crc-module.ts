import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import loadWabt from 'wabt';

const WIRE = join(import.meta.dirname, '../src/connectors/kafka/wire');

export const CRC_MODULE_FILE = join(WIRE, 'gen/crc-fold-module.ts');

/** Compiles the WebAssembly text of CRC-32C's hot loop into a TypeScript module. */
export async function crcModuleSource(): Promise<string> {
  const text = readFileSync(join(WIRE, 'batch/crc-fold.wat'), 'utf8');
  const module = (await loadWabt()).parseWat('crc-fold.wat', text, { simd: true });
  module.validate();
  const base64 = Buffer.from(module.toBinary({}).buffer).toString('base64');
  return `// Generated from ../batch/crc-fold.wat by \`npm run generate -- crc\`. Do not edit.\nexport const CRC_FOLD_MODULE =\n  '${base64}';\n`;
}
