/*
 * Loaded into a broker's process. It notes where the product asks for a buffer that Node would cut from its pool. At SIGUSR2 it collects the
 * garbage, and writes the number of those that are still alive, by place, to the file in POOLED_BUFFERS_FILE.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { getCallSites } from 'node:util';

const POOLED_BYTES_MAX = Buffer.poolSize / 2;
const FRAMES = 8;
const FRAMES_SHOWN = 3;

// Turn off Node's pool, so that each buffer has memory of its own. A weak reference to that memory then shows whether the buffer is kept.
Buffer.poolSize = 0;

let allocations: { readonly memory: WeakRef<ArrayBufferLike>; readonly place: string }[] = [];
let isInside = false;

function findPlace(): string {
  return getCallSites(FRAMES)
    .flatMap(({ scriptName, lineNumber }) => {
      const file = /(?<!node_modules\/.*)\/src\/(.*)/.exec(scriptName)?.[1];
      return file === undefined ? [] : [`${file}:${lineNumber}`];
    })
    .slice(0, FRAMES_SHOWN)
    .join(' < ');
}

for (const name of ['from', 'of', 'concat', 'allocUnsafe'] as const) {
  const allocate = Buffer[name].bind(Buffer) as (...args: unknown[]) => Buffer;
  const track = (...args: unknown[]): Buffer => {
    if (isInside || args[0] instanceof ArrayBuffer) return allocate(...args);
    isInside = true;
    try {
      const bytes = allocate(...args);
      if (bytes.length > 0 && bytes.length < POOLED_BYTES_MAX)
        allocations.push({ memory: new WeakRef(bytes.buffer), place: findPlace() });
      return bytes;
    } finally {
      isInside = false;
    }
  };
  Object.assign(Buffer, { [name]: track });
}

process.on('SIGUSR2', () => {
  gc!();
  allocations = allocations.filter(({ memory }) => memory.deref() !== undefined);
  const counts: Record<string, number> = {};
  for (const { place } of allocations) counts[place] = (counts[place] ?? 0) + 1;
  const file = process.env['POOLED_BUFFERS_FILE']!;
  writeFileSync(`${file}.partial`, JSON.stringify(counts));
  renameSync(`${file}.partial`, file);
});
