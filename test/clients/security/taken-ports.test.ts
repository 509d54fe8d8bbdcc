import { once } from 'node:events';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { plannedListeners } from '../../../src/app/serving/listeners.ts';
import { startPolymq } from '../../../src/app/start.ts';
import { DECLARED_LISTENERS, everyListener } from '../../support/broker/every-listener.ts';
import { freePort } from '../../support/harness/free-port.ts';

const HAS_IPV6 = Object.values(networkInterfaces()).some((list) =>
  list?.some(({ address }) => address === '::1'),
);

async function configOf(environment: Readonly<Record<string, string>>) {
  return (await readConfig({ flags: new Map(), environment, all: true })).config;
}

it('lets only dev skip a listener whose default port is taken', async () => {
  const skippable = async (environment: Readonly<Record<string, string>>): Promise<string[]> =>
    plannedListeners(await configOf(environment), undefined).flatMap(({ name, yieldsPort }) =>
      yieldsPort ? name : [],
    );
  expect(await skippable({ POLYMQ_PROFILE: 'dev' })).toEqual(
    expect.arrayContaining(['kafka', 'mqtt', 'stomp']),
  );
  expect(await skippable({ CONNECTORS_KAFKA_SCHEMA_REGISTRY_ENABLE: 'true' })).toEqual([]);
  // Others then open AMQP's port.
  expect(await skippable({ CONNECTORS_AMQP_ENABLE: 'false', CONNECTORS_AMQP10_ENABLE: 'true' })).toEqual([]);
  const listeners = JSON.stringify([{ name: 'outside', port: 9094, optional: true }]);
  expect(await skippable({ CONNECTORS_KAFKA_LISTENERS: listeners })).toEqual([]);
});

it.each(DECLARED_LISTENERS)(
  'does not start on localhost if the port of $name is taken on one of its addresses',
  async ({ variable, tls }) => {
    for (const address of HAS_IPV6 ? ['127.0.0.1', '::1'] : ['127.0.0.1']) {
      const port = await freePort();
      const other = createServer().listen(port, address);
      onTestFinished(() => void other.close());
      await once(other, 'listening');
      const ports = { ...(await everyListener(tls === 'only')), [variable]: String(port) };
      const config = await configOf({ POLYMQ_HOST: 'localhost', STORE_ENGINE: 'memory', ...ports });
      await expect(startPolymq({ config }), address).rejects.toThrow(
        new RegExp(`port ${port} on localhost is already in use.* set ${variable} `),
      );
    }
  },
);
