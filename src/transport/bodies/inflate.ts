import { createGunzip, gunzipSync } from 'node:zlib';
import type { BodyBudget } from '../../base/body-budget.ts';
import { GrowingBuffer } from '../../base/growing-buffer.ts';

const INFLATE_LIMITS = {
  /** Output that is produced on the event loop: this many bytes for each compressed one, up to a maximum. */
  syncRatio: 64,
  syncBytesMax: 1024 * 1024,
  chunkBytes: 256 * 1024,
} as const;

/** Why a body was not inflated. */
export class InflateError extends Error {
  readonly reason: 'invalid' | 'too-large' | 'over-budget';

  constructor(reason: InflateError['reason']) {
    super(`Failed to inflate a request body: ${reason}`);
    this.name = 'InflateError';
    this.reason = reason;
  }
}

export interface InflateOptions {
  /** Largest output. */
  readonly bytesMax: number;
  readonly bodies: BodyBudget;
  /** True when the client has left, so that the work can be skipped. */
  readonly isAbandoned: () => boolean;
}

/** Large bodies are inflated one at a time, because the thread pool is the process's and also writes the journal. */
let queue: Promise<unknown> = Promise.resolve();

/**
 * Decompresses gzip data. A small result is returned at once. A large one is produced off the event loop and counts against the
 * budget while it grows. Throws, or rejects with, InflateError.
 */
export function inflate(compressed: Buffer, options: InflateOptions): Buffer | Promise<Buffer> {
  const { syncRatio, syncBytesMax } = INFLATE_LIMITS;
  const maxOutputLength = Math.min(options.bytesMax, syncBytesMax, (compressed.length + 1) * syncRatio);
  try {
    return gunzipSync(compressed, { maxOutputLength });
  } catch (caught) {
    if ((caught as NodeJS.ErrnoException).code !== 'ERR_BUFFER_TOO_LARGE') throw new InflateError('invalid');
    if (maxOutputLength === options.bytesMax) throw new InflateError('too-large');
  }
  return inflateLater(compressed, options);
}

async function inflateLater(compressed: Buffer, options: InflateOptions): Promise<Buffer> {
  const { bytesMax, bodies, isAbandoned } = options;
  let isEvicted = false;
  const claim = bodies.claim({ isPaused: true, evict: () => (isEvicted = true) });
  const hold = (outputBytes: number): void => {
    if (isEvicted || isAbandoned() || !claim.hold(compressed.length + outputBytes))
      throw new InflateError('over-budget');
  };
  const run = async (): Promise<Buffer> => {
    hold(0);
    const output = new GrowingBuffer();
    const gunzip = createGunzip({ chunkSize: INFLATE_LIMITS.chunkBytes }).end(compressed);
    for await (const chunk of gunzip as AsyncIterable<Buffer>) {
      if (output.length + chunk.length > bytesMax) throw new InflateError('too-large');
      hold(output.length + chunk.length);
      output.append(chunk, 0, chunk.length);
    }
    return output.view();
  };
  try {
    hold(0);
    const running = queue.then(run);
    queue = running.then(ignore, ignore);
    return await running;
  } catch (caught) {
    throw caught instanceof InflateError ? caught : new InflateError('invalid');
  } finally {
    claim.release();
  }
}

function ignore(): void {
  // The queue only needs to know that the previous body is done.
}
