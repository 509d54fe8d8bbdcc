import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { ignoredDevVariables } from '../../../src/app/profile.ts';
import { configFrom, readConfig, unknownVariables } from '../../../src/app/read-config.ts';
import type { Config } from '../../../src/app/settings.ts';

const read = async (environment: Readonly<Record<string, string>>): Promise<Config> =>
  (await readConfig({ flags: new Map(), environment, all: false })).config;

const DEV = { POLYMQ_PROFILE: 'dev' };
const FOREIGN = {
  PERSISTENCE: '1',
  SERVICES: 'sqs',
  LOCALSTACK_HOST: 'localstack',
  INIT_SCRIPTS_PATH: 'init',
  POLYMQ_DEV_HOST: '127.0.0.2',
  PUBSUB_PROJECT10: 'b,second',
  PUBSUB_PROJECT2: 'a,first',
  RABBITMQ_DEFAULT_USER: 'app',
  RABBITMQ_DEFAULT_PASS: 'hunter2',
};

describe('the dev profile', () => {
  it('is selected by a variable, a file or a program, and gives way to any setting', async () => {
    const file = join(
      folderWith({ 'p.yaml': 'profile: dev\nconnectors: { amqp: { enable: false } }' }),
      'p.yaml',
    );
    const dev = { host: 'localhost', store: { engine: 'memory' }, connectors: { aws: { enable: true } } };
    for (const config of [
      await read(DEV),
      await read({ POLYMQ_CONFIG: file }),
      configFrom({ profile: 'dev' }),
    ])
      expect(config).toMatchObject(dev);
    expect((await read({ POLYMQ_CONFIG: file })).connectors.amqp.enable).toBe(false);
    await expect(read({ POLYMQ_PROFILE: 'deb' })).rejects.toThrow(
      'POLYMQ_PROFILE: must be one of serve, dev',
    );
  });

  it.each([
    [{ PERSISTENCE: '0' }, 'memory'],
    [{ PERSISTENCE: '1' }, 'disk'],
    [{ STORE_PATH: 'here' }, 'disk'],
    [{ STORE_PATH: 'here', STORE_ENGINE: 'memory' }, 'memory'],
  ])('with %o stores in %s', async (variables, engine) => {
    expect((await read({ ...DEV, ...variables })).store.engine).toBe(engine);
  });

  it("reads other products' variables, and names them in errors", async () => {
    expect(await read({ ...DEV, ...FOREIGN, CONNECTORS_AMQP_INITIAL_USER: 'own' })).toMatchObject({
      host: '127.0.0.2',
      connectors: {
        pubSub: { projects: ['a,first', 'b,second'] },
        amqp: { initialUser: 'own', initialPassword: 'hunter2' },
      },
    });
    await expect(
      read({ ...DEV, PUBSUB_PROJECT1: 'p,one', PUBSUB_PROJECT3: 'topic:subscription' }),
    ).rejects.toThrow(/^PUBSUB_PROJECT3: must be a project followed by its topics/);
  });

  it('leaves serve as it is, which warns about the variables that it ignores', async () => {
    const config = await read(FOREIGN);
    expect(config).toEqual(await read({}));
    expect(unknownVariables(FOREIGN)).toEqual([]);
    expect(ignoredDevVariables(config, FOREIGN).map((warning) => warning.split(' ')[3])).toEqual([
      'INIT_SCRIPTS_PATH',
      'PUBSUB_PROJECT2',
      'PUBSUB_PROJECT10',
      'RABBITMQ_DEFAULT_USER',
      'RABBITMQ_DEFAULT_PASS',
    ]);
    expect(ignoredDevVariables(await read(DEV), FOREIGN)).toEqual([]);
  });

  it("refuses init scripts and the Pub/Sub emulator's controls in a cluster", async () => {
    await expect(read({ ...DEV, ...FOREIGN, STORE_ENGINE: 'nats' })).rejects.toThrow(
      /EMULATOR_CONTROLS.*not available in a cluster[^]*INIT_SCRIPTS_PATH: init scripts are not available/,
    );
  });
});

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);

describe.skipIf(!hasIpv6)('the host localhost', () => {
  it('serves IPv4 and IPv6 on one port', async () => {
    const { port } = (await startDev()).running.address('gcp');
    for (const host of ['127.0.0.1', '[::1]'])
      expect(await (await fetch(`http://${host}:${port}`)).text()).toBe('Ok\n');
  });

  it('does not start when another program has the port on IPv6 only', async () => {
    const other = createServer().listen(0, '::1');
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    await expect(startDev({ CONNECTORS_AWS_PORT: String(port) })).rejects.toThrow(
      `port ${port} on localhost is already in use`,
    );
  });
});
