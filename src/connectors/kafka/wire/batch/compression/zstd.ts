import type * as ZstdLibrary from '@bokuweb/zstd-wasm';
import { asBuffer } from '../../bytes.js';
import { tooLarge, undecodable } from './output.js';

/**
 * A frame with no content and no declared size. The library allocates whatever size the first frame declares, and takes our limit
 * only if it declares none. So this frame always goes first.
 */
const EMPTY_FRAME = Buffer.from('28b52ffd0000010000', 'hex');
/** The end of the library's message for `ZSTD_error_dstSize_tooSmall`. */
const OUTPUT_FULL = 'code -70';

let library: typeof ZstdLibrary | undefined;
let loading: Promise<void> | undefined;

async function load(): Promise<void> {
  const loaded = await import('@bokuweb/zstd-wasm');
  try {
    loaded.decompress(EMPTY_FRAME, { defaultHeapSize: 1 });
  } catch {
    // The library is one instance for the whole thread, and must not be initialized twice.
    await loaded.init();
  }
  library = loaded;
}

export function loadZstd(): Promise<void> {
  return (loading ??= load());
}

export function isZstdLoaded(): boolean {
  return library !== undefined;
}

export function decompressZstd(input: Buffer, bytesMax: number): Buffer {
  if (library === undefined) throw new Error('Cannot decompress zstd before loadCodecs() has finished');
  if (input.length === 0) throw undecodable('zstd', 'it is empty');
  try {
    return asBuffer(library.decompress(Buffer.concat([EMPTY_FRAME, input]), { defaultHeapSize: bytesMax }));
  } catch (error) {
    if (error instanceof Error && error.message.endsWith(OUTPUT_FULL)) throw tooLarge(bytesMax);
    throw undecodable('zstd', 'the frame is damaged or cut off');
  }
}
