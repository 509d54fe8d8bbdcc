import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import loadWabt from 'wabt';

const FOLDER = join(import.meta.dirname, '../src/base/crc');

export const CRC_MODULE_FILE = join(FOLDER, 'gen/crc-fold-module.ts');

/** Compiles the WebAssembly text of the checksums' hot loops into a TypeScript module. */
export async function crcModuleSource(): Promise<string> {
  const text = readFileSync(join(FOLDER, 'crc-fold.wat'), 'utf8');
  const module = (await loadWabt()).parseWat('crc-fold.wat', text, { simd: true });
  module.validate();
  const base64 = Buffer.from(module.toBinary({}).buffer).toString('base64');
  return `// Generated from ../crc-fold.wat by \`npm run generate -- crc\`. Do not edit.\nexport const CRC_FOLD_MODULE =\n  '${base64}';\n`;
}
