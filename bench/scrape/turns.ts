export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** The longest event loop turn during `work`. Wall time includes other processes and CPU time other threads, so the smaller counts. */
export async function longestTurn(work: Promise<unknown>): Promise<number> {
  let [longest, wall, cpu] = [0, performance.now(), cpuMs()];
  const tick = (): void => {
    longest = Math.max(longest, Math.min(performance.now() - wall, cpuMs() - cpu));
    [wall, cpu] = [performance.now(), cpuMs()];
    timer = setImmediate(tick);
  };
  let timer = setImmediate(tick);
  await work;
  clearImmediate(timer);
  return longest;
}
