import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { credsAuthenticator, nkeyAuthenticator, nkeys } from '@nats-io/transport-node';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { joinCluster } from '../../../src/app/cluster/join.ts';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { connectNats, NATS_CONNECTION_LIMITS } from '../../../src/cluster/nats/connection.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { TestAuthority, writePems } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { createOperator } from '../../support/cluster/nats-accounts.ts';
import {
  natsMissing,
  startNats,
  type NatsOptions,
  type NatsServers,
} from '../../support/cluster/nats-server.ts';

type NatsAccess = NonNullable<ConfigOverrides['nats']>;

/** A server's authentication settings, with credentials that it accepts and credentials that it rejects. */
interface Case {
  readonly server: NatsOptions;
  readonly good: NatsAccess;
  readonly bad: NatsAccess;
}

describe.skipIf(natsMissing !== undefined)('a node and NATS servers with access restrictions', () => {
  const folder = temporaryFolder();
  let authority: TestAuthority;
  let nats: NatsServers | undefined;
  let broker: RunningBroker | undefined;
  beforeAll(async () => {
    authority = await TestAuthority.create();
  });
  afterEach(async () => {
    await broker?.stop(0);
    await nats?.stop();
    broker = undefined;
    nats = undefined;
  });
  afterAll(() => folder.remove());

  function file(name: string, text: string): string {
    const path = join(folder.path, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  function start(access: NatsAccess): Promise<RunningBroker> {
    return startPolymq({
      config: {
        host: '127.0.0.1',
        api: { port: 0 },
        grpc: { enable: false },
        rest: { enable: false },
        store: { engine: 'nats' },
        nats: { url: nats?.url ?? '', replicas: 1, ...access },
      },
    });
  }

  async function check({ server, good, bad }: Case): Promise<void> {
    nats = await startNats(server);
    await expect(start(bad)).rejects.toThrow(/no NATS server of .* can be used/);
    broker = await start(good);
    const channel = 'orders' as ChannelName;
    await broker.broker.change([{ do: 'create-queue', channel }]);
    await broker.broker.send([{ channel, body: Buffer.from('kept') }], { form: 'send' });
    await broker.stop(0);
    broker = await start(good);
    const [found] = await broker.broker.peek(channel, 1);
    expect(Buffer.from(found?.message.body ?? []).toString()).toBe('kept');
    await checkBus(good);
  }

  /** The bus has its own connection, so its handshake is checked separately. */
  async function checkBus(access: NatsAccess): Promise<void> {
    const config = configFrom({
      store: { engine: 'nats' },
      nats: { url: nats?.url ?? '', replicas: 1, ...access },
    });
    const parts = { config, about: () => ({}), clock: new SystemClock(), log: silentLog };
    const cluster = await joinCluster({ ...parts, id: 'guest' });
    try {
      cluster.bus.serve('echo', { request: (_from, body) => Promise.resolve(body) });
      const body = Buffer.alloc(3 << 20, 'a few words');
      expect(body.equals(await cluster.bus.request({ id: 'guest' }, 'echo', body, 10_000))).toBe(true);
    } finally {
      await cluster.close();
    }
  }

  it('is refused with the reason when max_payload is too small', async () => {
    nats = await startNats({ config: 'max_payload: 1024' });
    await expect(start({})).rejects.toThrow('max_payload');
  });

  it('logs in with a user and password', () =>
    check({
      server: {
        config: 'authorization { user: poly, password: secret }',
        client: { user: 'poly', pass: 'secret' },
      },
      good: { user: 'poly', password: 'secret' },
      bad: { user: 'poly', password: 'wrong' },
    }));

  it('logs in with a token', () =>
    check({
      server: { config: 'authorization { token: secret }', client: { token: 'secret' } },
      good: { token: 'secret' },
      bad: {},
    }));

  it('logs in with an NKey', () => {
    const [user, other] = [nkeys.createUser(), nkeys.createUser()];
    const seedOf = (pair: typeof user): string => Buffer.from(pair.getSeed()).toString();
    return check({
      server: {
        config: `authorization { users: [ { nkey: ${user.getPublicKey()} } ] }`,
        client: { authenticator: nkeyAuthenticator(user.getSeed()) },
      },
      good: { nkeyFilename: file('user.nk', `${seedOf(user)}\n`) },
      bad: { nkeyFilename: file('other.nk', seedOf(other)) },
    });
  });

  it('logs in with a credentials file', () => {
    const { config, credentials } = createOperator();
    return check({
      server: { config, client: { authenticator: credsAuthenticator(Buffer.from(credentials)) } },
      good: { credentialsFilename: file('good.creds', credentials) },
      bad: { credentialsFilename: file('bad.creds', createOperator().credentials) },
    });
  });

  it('connects over TLS with a private certificate authority', async () => {
    const { certificate: cert, key } = await authority.server();
    const { ca, ...own } = writePems(folder.path, { ca: authority.certificate, cert, key });
    const stranger = await TestAuthority.create('stranger');
    const { other } = writePems(folder.path, { other: stranger.certificate });
    await check({
      server: {
        config: `tls { cert_file: "${own.cert}", key_file: "${own.key}" }`,
        client: { tls: { caFile: ca } },
      },
      good: { caFilename: ca },
      bad: { caFilename: other },
    });
  });

  it('connects over TLS with a client certificate', async () => {
    const server = await authority.server();
    const client = await authority.client('polymq');
    const paths = writePems(folder.path, {
      ca: authority.certificate,
      serverCert: server.certificate,
      serverKey: server.key,
      clientCert: client.certificate,
      clientKey: client.key,
    });
    const { ca, clientCert, clientKey } = paths;
    await check({
      server: {
        config: `tls { cert_file: "${paths.serverCert}", key_file: "${paths.serverKey}", ca_file: "${ca}", verify: true }`,
        client: { tls: { caFile: ca, certFile: clientCert, keyFile: clientKey } },
      },
      good: { caFilename: ca, certFilename: clientCert, keyFilename: clientKey },
      bad: { caFilename: ca },
    });
  });

  it('names a file that cannot be read', async () => {
    nats = await startNats();
    await expect(start({ credentialsFilename: '/nowhere/x.creds' })).rejects.toThrow(/\/nowhere\/x\.creds/);
  });

  it('connects to the first server that answers when the servers are tried in order', async () => {
    nats = await startNats();
    const other = await startNats();
    onTestFinished(() => other.stop());
    const url = ['127.0.0.1:1', nats.url, other.url].join();
    const config = configFrom({ store: { engine: 'nats' }, nats: { url, replicas: 1, inOrder: true } });
    const parts = { config, about: () => ({}), clock: new SystemClock(), log: silentLog };
    const clusters = [];
    for (let i = 0; i < 8; i++) clusters.push(await joinCluster({ ...parts, id: `n${i}` }));
    // The two servers are not clustered, so a leadership shows which one a node is using.
    await clusters[0]?.coordinator.acquire('p');
    for (const { coordinator } of clusters) expect(await coordinator.leaderOf('p')).toEqual({ id: 'n0' });
    await Promise.all(clusters.map((cluster) => cluster.close()));
  });

  it('reconnects to another server when its connection ends, because the same one may be unresponsive', async () => {
    nats = await startNats();
    const other = await startNats();
    onTestFinished(() => other.stop());
    const nc = await connectNats({
      servers: [nats.url, other.url],
      inOrder: true,
      name: 'n',
      log: silentLog,
    });
    // Wait out the reconnect pause and its jitter. Any sooner, the client would skip this server anyway.
    await setTimeout(NATS_CONNECTION_LIMITS.reconnectMs * 2);
    const updates = nc.status();
    await nc.reconnect();
    for await (const { type } of updates) if (type === 'reconnect') break;
    expect(nc.getServer()).toBe(other.url);
    await nc.close();
  });
});
