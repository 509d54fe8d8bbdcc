import { within } from '../../base/within.js';
import type { ApiListener } from '../../transport/api/listener.js';
import type { InstanceParts } from '../instance.js';
import type { Serving } from '../serving/serving.js';
import { VERSION } from '../version.js';

/** How often the API port is tried. Work that is quicker than this does not load the probes' code. */
const TRY_EVERY_MS = 100;

/** Waits for a step of leaving or joining the cluster, and answers the probes meanwhile, as soon as the API port is free. */
export async function withInterimProbes(
  parts: InstanceParts,
  serving: Serving,
  work: Promise<void>,
): Promise<void> {
  const { config, waitsForNats = false, clock, log } = parts;
  if (!waitsForNats) return work;
  const state = { isDone: false };
  const done = work.catch(() => undefined).then(() => (state.isDone = true));
  const listen = async (): Promise<ApiListener> => {
    const { joiningApi } = await import('./standby/api.js');
    const listener = joiningApi(
      { config, tls: serving.security.tls, version: VERSION, clock, log },
      () => 'this node has not joined the cluster',
    );
    await listener.start().catch(async (error: unknown) => {
      await listener.stop();
      throw error;
    });
    return listener;
  };
  let probes: ApiListener | undefined;
  while (probes === undefined) {
    await within(clock, TRY_EVERY_MS, done);
    if (state.isDone) break;
    probes = await listen().catch(() => undefined);
  }
  await done;
  await probes?.stop();
  return work;
}
