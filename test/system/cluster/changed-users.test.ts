import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { ConfigWatch } from '../../../src/app/reload/config-watch.ts';
import { createInstance, type RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf } from '../../support/broker/server.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';
import { mountSecret } from '../../support/harness/mounted-secret.ts';

const PATIENTLY = { timeout: 60_000, interval: 20 };

describe.skipIf(natsMissing !== undefined || process.platform === 'win32')(
  'a changed Secret in a cluster',
  () => {
    const folder = temporaryFolder();
    let nats: NatsServers;
    beforeAll(async () => {
      nats = await startNats();
    });
    afterAll(async () => {
      await nats.stop();
      folder.remove();
    });

    function mount(pod: string, user: string, more: object = {}): void {
      const users = ['root', user].map((name) => ({ name, password: `${name}-secret`, admin: true }));
      mountSecret(join(folder.path, pod), {
        'polymq.yaml': { authentication: { enable: true, users }, ...more },
      });
    }

    /** Returns the function that starts an instance, as `serve` does at its start and whenever its node joins again. */
    async function openPod(pod: string): Promise<() => Promise<RunningBroker>> {
      mount(pod, 'ann');
      const file = join(folder.path, pod, 'polymq.yaml');
      const cluster = { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1', NATS_PARTITIONS: '2' };
      const environment = { ...cluster, POLYMQ_HOST: '127.0.0.1', API_PORT: '0', SECURITY_AUTO_RELOAD: '1' };
      const read = () => readConfig({ flags: new Map(), files: [file], environment, all: false });
      const configWatch = await ConfigWatch.open({ paths: [file], read });
      const parts = { config: configWatch.loaded.config, clock: new SystemClock(), ids: new SystemIds() };
      return async () => {
        const running = await createInstance({ ...parts, log: watchedLog({}), configWatch }).start();
        onTestFinished(() => running.stop(0));
        return running;
      };
    }

    /** Which of the two users the node admits. */
    async function admitted(node: RunningBroker): Promise<string> {
      const names: string[] = [];
      for (const name of ['ann', 'bob']) {
        const headers = { authorization: `Bearer ${name}~${name}-secret` };
        if ((await fetch(`${urlOf(node, 'api')}/api/v1/security`, { headers })).ok) names.push(name);
      }
      return names.join();
    }

    it(
      'takes effect on each node when it arrives there, and outlasts a rejoin',
      { timeout: 120_000 },
      async () => {
        const first = await (await openPod('first'))();
        const startSecond = await openPod('second');
        const second = await startSecond();
        mount('second', 'bob', { log: { level: 'debug' } });
        await vi.waitFor(async () => {
          const { out } = await runCli(first, ['cluster', 'status', '--token', 'root~root-secret']);
          expect(out.match(/^Node \w+ needs a restart for its changed settings: log.level$/gm)).toHaveLength(
            1,
          );
        }, PATIENTLY);
        expect([await admitted(first), await admitted(second)]).toEqual(['ann', 'bob']);

        // An invalid file keeps every check from supplying the users, so the new instance must start with them.
        mount('second', 'bob', { conectors: {} });
        await second.stop();
        expect(await admitted(await startSecond())).toBe('bob');
      },
    );
  },
);
