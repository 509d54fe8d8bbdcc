import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { BulkInput } from '../../base/memory/bulk-input.js';

/** Input within this burst and rate never waits. The burst is less than one full read of a socket. */
const BURST_BYTES = 48 * 1024;
/** The burst grows to this size with each byte that keeps to the rate, so that a steady sender can catch up after a delay. */
const EARNED_BURST_BYTES_MAX = 1024 * 1024;
const BYTES_PER_MS = 1024;
/** What a connection may send after it has waited. */
const GRANT_BYTES = 256 * 1024;

/**
 * Makes a socket's bulk input wait for its turn. This wraps `push`, through which Node.js passes what it has read, so it is independent of the
 * connector's own `pause` and `resume`. Node.js stops reading when `push` returns false.
 */
export function paceInput(socket: Socket, bulk: BulkInput): void {
  const push = socket.push.bind(socket);
  /** `null` is the end of the input. */
  const held: (Buffer | null)[] = [];
  let burstBytes = BURST_BYTES;
  let freeBytes = BURST_BYTES;
  let grantedBytes = 0;
  let readAt = 0;

  const mayPass = (bytes: number): boolean => {
    if (bytes <= grantedBytes) {
      grantedBytes -= bytes;
      return true;
    }
    const now = performance.now();
    freeBytes = Math.min(burstBytes, freeBytes + (now - readAt) * BYTES_PER_MS);
    readAt = now;
    if (bytes > freeBytes) {
      burstBytes = BURST_BYTES;
      return !bulk.mustWait;
    }
    burstBytes = Math.min(EARNED_BURST_BYTES_MAX, burstBytes + bytes);
    freeBytes -= bytes;
    return true;
  };
  const release = (): void => {
    socket.off('newListener', releaseToNewReader);
    grantedBytes = GRANT_BYTES;
    for (const chunk of held.splice(0)) {
      grantedBytes -= chunk?.length ?? 0;
      if (!socket.destroyed) push(chunk);
    }
  };
  // Node's HTTP server reads a socket that it takes over without `push`, so what is held must come first.
  const releaseToNewReader = (event: string | symbol): void => {
    if (event === 'data') release();
  };

  socket.push = (chunk: Buffer | null): boolean => {
    if (held.length === 0 && (chunk === null || mayPass(chunk.length))) return push(chunk);
    if (held.push(chunk) === 1) {
      socket.on('newListener', releaseToNewReader);
      bulk.wait(`${socket.remoteAddress ?? ''} ${socket.localPort ?? 0}`, release);
    }
    return false;
  };
}
