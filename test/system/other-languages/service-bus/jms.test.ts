import { execFile } from 'node:child_process';
import { delimiter, dirname, join } from 'node:path';
import { realpathSync } from 'node:fs';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../../support/broker/server.ts';
import { TestAuthority, writePems } from '../../../support/harness/certificates.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { javaWith } from '../../../support/harness/foreign.ts';
import { SERVICE_BUS_JMS_JARS } from '../../../support/harness/sdks.ts';

const run = promisify(execFile);
const TIMEOUT_MS = 300_000;
const java = javaWith(SERVICE_BUS_JMS_JARS);

const SERVICE_BUS = {
  keys: [{ name: 'root', key: 'secret' }],
  queues: ['orders', 'payments', 'receipts', 'ledger', 'reminders'].map((name) => ({ name })),
  topics: [{ name: 'events' }],
  subscriptions: ['audit', 'archive'].map((name) => ({ topic: 'events', name })),
};

describe.skipIf(java === undefined)("Spring Cloud Azure's JMS starter", () => {
  it.each([
    ['standard', 'with its connection pool and a key', true],
    ['premium', 'without a pool or a key', false],
  ])(
    'sends, listens and commits in the tier %s, %s',
    async (tier, _, isPooled) => {
      const authority = await TestAuthority.create();
      const { certificate, key } = await authority.server();
      const running = await startServer({
        connectors: ['service-bus', 'amqp'],
        alone: true,
        config: {
          security: { certData: certificate, keyData: key, allowPlain: true },
          connectors: {
            serviceBus: { ...SERVICE_BUS, ...(!isPooled && { keys: [] }) },
            amqp: { tlsPort: 0 },
          },
        },
      });
      onTestFinished(() => running.stop(0));
      const folder = temporaryFolder();
      onTestFinished(() => folder.remove());
      const { ca } = writePems(folder.path, { ca: authority.certificate });
      const store = join(folder.path, 'trusted.p12');
      const tool = (name: string): string => join(dirname(realpathSync(java!)), name);
      const jars = join(SERVICE_BUS_JMS_JARS.jars, '*');
      await run(tool('keytool'), [
        '-importcert',
        '-noprompt',
        '-file',
        ca,
        '-keystore',
        store,
        '-storepass',
        'secret',
      ]);
      // Spring reads the application's class from a file, so it cannot run from its source.
      const source = join(SERVICE_BUS_JMS_JARS.project, 'Starter.java');
      await run(tool('javac'), ['-proc:none', '-cp', jars, '-d', folder.path, source]);
      const { stdout } = await run(
        java!,
        [
          `-Djavax.net.ssl.trustStore=${store}`,
          '-Djavax.net.ssl.trustStorePassword=secret',
          '-cp',
          [jars, folder.path].join(delimiter),
          'Starter',
          '--spring.jms.servicebus.connection-string=Endpoint=sb://localhost;SharedAccessKeyName=root;SharedAccessKey=secret',
          '--spring.jms.servicebus.topic-client-id=shop',
          `--spring.jms.servicebus.pricing-tier=${tier}`,
          `--spring.jms.servicebus.pool.enabled=${isPooled}`,
        ],
        {
          env: { ...process.env, AMQP_TLS_PORT: String(running.address('amqps').port) },
          timeout: TIMEOUT_MS,
        },
      );
      const seen = Object.fromEntries(
        [...stdout.matchAll(/^(\w+): (.*)$/gm)].map(([, step, text]) => [step!, text]),
      );
      expect(seen, stdout).toMatchObject({
        queue: 'order',
        topic: 'event',
        listenerTransaction: 'attempt 2',
        transactions: 'kept, kept true, none',
        shared: 'event, none',
        delayed: 'now, none',
        missing: 'InvalidDestinationException',
      });
    },
    TIMEOUT_MS,
  );
});
