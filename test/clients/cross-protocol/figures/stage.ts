/* A broker whose history takes a sample only when a test says so, and real clients of it. `npm run test:cluster` makes it three nodes. */
import { expect, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../../src/app/read-config.ts';
import { ManualClock, SystemClock, type Clock } from '../../../../src/base/clock.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import type { Client, Protocol } from '../../../support/uniform-clients/client.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';

export type Stage = ReturnType<ReturnType<typeof useStages>>;

/** The time between two samples of the history. */
export const SAMPLE_MS = 5_000;
export const PATIENTLY = { interval: 5, timeout: 60_000 };
/** Shorter timers run on the system's time, because clients wait for them. */
const MANUAL_FROM_MS = 2_000;

/** Returns the function that gives a test its own resource name on the file's broker. */
export function useStages(config: ConfigOverrides = {}) {
  const manual = new ManualClock(Date.now() - (Date.now() % SAMPLE_MS));
  const system = new SystemClock();
  const clock: Clock = {
    now: () => manual.now(),
    after: (ms, run) => (ms < MANUAL_FROM_MS ? system : manual).after(ms, run),
  };
  const server = useServer({
    clock,
    config: {
      store: { engine: 'memory' },
      trace: { enable: false },
      connectors: { stomp: { enable: true }, kafka: { groupInitialRebalanceDelayMs: 0 } },
      ...config,
    },
  });
  let stages = 0;
  return () => {
    const api = new AdminApi(server());
    const name = `stage-${++stages}-x`;
    const port = (listener: string): number => server().address(listener).port;
    const latest = async () => (await api.call<Json<'History'>>('GET', 'history')).points.at(-1);
    return {
      api,
      name,
      port,
      server: server(),
      now: () => manual.now(),
      /** Moves the clock to the next sample, and returns the front page's point once every node has taken it. */
      async sample() {
        await expect.poll(latest, PATIENTLY).toMatchObject({ at: manual.now() });
        manual.advance(SAMPLE_MS);
        await expect.poll(latest, PATIENTLY).toMatchObject({ at: manual.now() });
        return (await latest())!;
      },
      async connect<C extends Client>(protocol: Protocol<C>): Promise<C> {
        const client = await protocol.connect({ port, now: () => manual.now() });
        onTestFinished(() => client.cut());
        return client;
      },
    };
  };
}
