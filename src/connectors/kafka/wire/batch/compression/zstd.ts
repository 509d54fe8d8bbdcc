import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type * as ZstdLibrary from '@bokuweb/zstd-wasm';
import { asBuffer } from '../../bytes.ts';
import { tooLarge, undecodable } from './output.ts';

/**
 * A frame with no content and no declared size. The library allocates whatever size the first frame declares, and takes our limit
 * only if it declares none. So this frame always goes first.
 */
const EMPTY_FRAME = Buffer.from('28b52ffd0000010000', 'hex');
/** The end of the library's message for `ZSTD_error_dstSize_tooSmall`. */
const OUTPUT_FULL = 'code -70';

/** TypeScript declares this global only together with the DOM. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (code: object, imports: object) => object;
};

/** The part of Emscripten's interface with which a caller instantiates the WebAssembly module. */
interface Emscripten {
  instantiateWasm?: (imports: object, receive: (instance: object) => void) => void;
  init(): void;
}

let library: typeof ZstdLibrary | undefined;

/** The library takes 6 MiB, so the first zstd batch loads it. Its own `init` is asynchronous, and later batches would overtake that one. */
function load(): typeof ZstdLibrary {
  const require = createRequire(import.meta.url);
  const loaded = require('@bokuweb/zstd-wasm') as typeof ZstdLibrary;
  try {
    loaded.decompress(EMPTY_FRAME, { defaultHeapSize: 1 });
  } catch {
    // The library is one instance for the whole thread, and must not be initialized twice.
    const folder = dirname(require.resolve('@bokuweb/zstd-wasm'));
    const { Module: emscripten } = require(join(folder, 'module.js')) as { Module: Emscripten };
    const code = new WebAssembly.Module(readFileSync(join(folder, 'zstd.wasm')));
    emscripten.instantiateWasm = (imports, receive) => receive(new WebAssembly.Instance(code, imports));
    emscripten.init();
    delete emscripten.instantiateWasm;
  }
  return loaded;
}

export function decompressZstd(input: Buffer, bytesMax: number): Buffer {
  library ??= load();
  if (input.length === 0) throw undecodable('zstd', 'it is empty');
  try {
    return asBuffer(library.decompress(Buffer.concat([EMPTY_FRAME, input]), { defaultHeapSize: bytesMax }));
  } catch (error) {
    if (error instanceof Error && error.message.endsWith(OUTPUT_FULL)) throw tooLarge(bytesMax);
    throw undecodable('zstd', 'the frame is damaged or cut off');
  }
}
