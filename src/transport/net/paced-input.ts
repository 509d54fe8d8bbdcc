import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { BulkInput } from '../../base/memory/bulk-input.ts';
import { inputOf } from './connection-input.ts';
import { eventsOf } from './connection-scope.ts';

/** Input within this burst and rate never waits. The burst is less than one full read of a socket. */
const BURST_BYTES = 48 * 1024;
/** The burst grows to this size with each byte that keeps to the rate, so that a steady sender can catch up after a delay. */
const EARNED_BURST_BYTES_MAX = 1024 * 1024;
const BYTES_PER_MS = 1024;
/** What a connection may send after it has waited. */
const GRANT_BYTES = 256 * 1024;
/** Smaller reads are added up to this size first, because looking at the clock costs more than such a read. */
const COUNTED_BYTES_MIN = 8 * 1024;

/** Pauses a socket until its turn after a read that counts as bulk input. */
export function paceInput(socket: Socket, bulk: BulkInput): void {
  const input = inputOf(socket);
  let burstBytes = BURST_BYTES;
  let freeBytes = BURST_BYTES;
  let grantedBytes = 0;
  let readAt = 0;

  const mayGoOn = (bytes: number): boolean => {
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

  eventsOf(socket).onBytes(COUNTED_BYTES_MIN, (length) => {
    if (input.has('bulk-input') || mayGoOn(length)) return;
    input.set('bulk-input', true);
    bulk.wait(`${socket.remoteAddress ?? ''} ${socket.localPort ?? 0}`, () => {
      grantedBytes = GRANT_BYTES - length;
      input.set('bulk-input', false);
    });
  });
}
