import type { Contender, Server } from '../server/server.ts';

export interface AcquiredServer extends Server {
  /** Whether an earlier measurement has used this process, so that its code is already compiled. */
  readonly isWarm: boolean;
}

let shared: Map<Contender, Server> | undefined;

/** Runs `work`, during which `acquire` starts each contender only once, and then stops the servers. */
export async function sharingServers(work: () => Promise<void>): Promise<void> {
  const servers = (shared = new Map<Contender, Server>());
  try {
    await work();
  } finally {
    shared = undefined;
    await Promise.all([...servers.values()].map((server) => server.stop()));
  }
}

/**
 * Starts a contender. Inside `sharingServers`, a peer keeps running after `stop()` for the next measurement, so
 * delete your queues first. Only peers that are slow to start or to warm up are shared.
 */
export async function acquire(contender: Contender): Promise<AcquiredServer> {
  if (shared === undefined || contender.isSlowToStart !== true)
    return { ...(await contender.start()), isWarm: false };
  const running = shared.get(contender);
  const server = running ?? (await contender.start());
  shared.set(contender, server);
  return { ...server, isWarm: running !== undefined, stop: () => Promise.resolve() };
}
