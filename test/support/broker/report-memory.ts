/*
 * Loaded into a broker's process. At SIGUSR2 it collects the garbage, and writes the bytes that are still in use to the file in MEMORY_FILE.
 * It also moves the clock on, because the store frees its caches only after ten seconds of rest.
 */
import { renameSync, writeFileSync } from 'node:fs';

const REST_MS = 10_000;
const { now } = Date;
let offsetMs = 0;
Date.now = () => now() + offsetMs;

process.on('SIGUSR2', () => {
  offsetMs += REST_MS;
  gc!();
  // The second collection waits for the first one's sweep of array buffers.
  gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const file = process.env['MEMORY_FILE']!;
  writeFileSync(`${file}.partial`, String(heapUsed + arrayBuffers));
  renameSync(`${file}.partial`, file);
});
