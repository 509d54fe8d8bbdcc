import { afterAll, beforeAll } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { Journeys } from '../../support/console/journeys.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

interface Observed {
  running: RunningBroker;
  journeys: Journeys;
  sdk: SdkClients;
  /** Posts to the admin API. */
  post<T>(path: string, body: object): Promise<T>;
}

/** One observed broker for all tests of a file. The fields are set before the first test. */
export function useObservedServer(aliases: readonly { alias: string; channel: string }[] = []): Observed {
  const observed = {
    async post(path: string, body: object) {
      const request = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      };
      return (await fetch(`${urlOf(observed.running, 'api')}/api/v1${path}`, request)).json();
    },
  } as Observed;
  beforeAll(async () => {
    const running = await startServer({
      alone: true,
      config: { store: { engine: 'memory' }, aliases: [...aliases] },
    });
    Object.assign(observed, {
      running,
      journeys: new Journeys(running.events),
      sdk: new SdkClients(running),
    });
  });
  afterAll(async () => {
    await observed.sdk.close();
    await observed.running.stop(0);
  });
  return observed;
}
