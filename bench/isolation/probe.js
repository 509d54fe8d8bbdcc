// Preloaded into the broker under test. It measures the turns of the event loop, and reports them when its parent asks.
import { existsSync, openSync, readSync } from 'node:fs';
import { Session } from 'node:inspector';
import { isMainThread } from 'node:worker_threads';

const TICK_MS = 2;
const SCHEDULER_STATS = '/proc/thread-self/schedstat';

/** Returns a clock of this thread's CPU time in milliseconds. Outside Linux it counts all threads. */
function openCpuClock() {
  if (!existsSync(SCHEDULER_STATS)) return () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  const file = openSync(SCHEDULER_STATS, 'r');
  const bytes = Buffer.alloc(64);
  return () => Number.parseInt(bytes.toString('latin1', 0, readSync(file, bytes, 0, bytes.length, 0))) / 1e6;
}

function watch() {
  const cpuMs = openCpuClock();
  const read = () => ({ cpuMs: cpuMs(), micros: Number(process.hrtime.bigint() / 1000n) });
  const none = { cpuMs: 0, wallMs: 0, fromMicros: 0, toMicros: 0 };
  let last = read();
  let longest = { ...none };
  let profiler;
  const tick = () => {
    const now = read();
    longest.wallMs = Math.max(longest.wallMs, (now.micros - last.micros) / 1000);
    if (now.cpuMs - last.cpuMs > longest.cpuMs)
      longest = { ...longest, cpuMs: now.cpuMs - last.cpuMs, fromMicros: last.micros, toMicros: now.micros };
    last = now;
  };
  setInterval(tick, TICK_MS).unref();
  process.on('message', ({ isProfiled }) => {
    tick();
    let profile;
    profiler?.post('Profiler.stop', (_error, result) => (profile = result.profile));
    if (isProfiled && profiler === undefined) {
      profiler = new Session();
      profiler.connect();
      profiler.post('Profiler.enable');
      // While one profile stays open, starting another does not scan the heap again.
      console.profile();
    }
    profiler?.post('Profiler.start');
    process.send({ ...longest, peakRssBytes: process.resourceUsage().maxRSS * 1024, profile });
    longest = { ...none };
    last = read();
  });
  process.on('disconnect', () => process.exit());
}

// The broker chooses its defaults as in a container of this size.
process.constrainedMemory = () => Number(process.env.PROBE_CONTAINER_BYTES);
if (isMainThread && process.send !== undefined) watch();
