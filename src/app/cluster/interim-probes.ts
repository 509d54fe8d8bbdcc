import { within } from '../../base/within.ts';
import type { ApiListener } from '../../transport/api/listener.ts';
import type { InstanceParts } from '../instance.ts';
import type { Serving } from '../serving/serving.ts';
import { VERSION } from '../version.ts';

/** How often the API port is tried. Work that is quicker than this does not load the probes' code. */
const TRY_EVERY_MS = 100;
const NOT_JOINED = 'this node has not joined the cluster';

/** Opens the API port for the probes alone. `reason` says why this node is not ready. */
export async function startProbes(
  parts: InstanceParts,
  serving: Serving,
  reason: () => string,
): Promise<ApiListener> {
  const { config, clock, log } = parts;
  const { joiningApi } = await import('./standby/api.ts');
  const listener = joiningApi({ config, tls: serving.security.tls, version: VERSION, clock, log }, reason);
  await listener.start().catch(async (error: unknown) => {
    await listener.stop();
    throw error;
  });
  return listener;
}

/** Waits for a step of leaving or joining the cluster, and answers the probes meanwhile, as soon as the API port is free. */
export async function withInterimProbes(
  parts: InstanceParts,
  serving: Serving,
  work: Promise<void>,
): Promise<void> {
  const { waitsForNats = false, clock } = parts;
  if (!waitsForNats) return work;
  const state = { isDone: false };
  const done = work.catch(() => undefined).then(() => (state.isDone = true));
  let probes: ApiListener | undefined;
  while (probes === undefined) {
    await within(clock, TRY_EVERY_MS, done);
    if (state.isDone) break;
    probes = await startProbes(parts, serving, () => NOT_JOINED).catch(() => undefined);
  }
  await done;
  await probes?.stop();
  return work;
}
