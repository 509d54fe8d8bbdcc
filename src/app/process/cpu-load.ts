import type { Clock } from '../../base/clock.js';

const CHECK_MS = 1_000;
/** The share of a core from which a process counts as busy. An idle cluster node uses 1 to 3 %. */
const BUSY_SHARE = 0.08;

/** Reports once a second whether this process was busy. CPU time, unlike the event loop's utilization, leaves out waiting for a core. */
export function watchCpuLoad(clock: Clock, report: (isBusy: boolean) => void, cpuMs = processCpuMs): void {
  let usedMs = cpuMs();
  const check = (): void => {
    clock.after(CHECK_MS, check);
    const beforeMs = usedMs;
    usedMs = cpuMs();
    report(usedMs - beforeMs >= CHECK_MS * BUSY_SHARE);
  };
  clock.after(CHECK_MS, check);
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
