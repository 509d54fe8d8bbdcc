import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq } from '../../../src/app/start.ts';
import { NatsUnreachable } from '../../../src/cluster/join.ts';
import { TestAuthority, writePems } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { freePort } from '../../support/harness/free-port.ts';
import {
  natsIsAtLeast,
  natsMissing,
  startNats,
  type NatsOptions,
  type NatsServers,
} from '../../support/cluster/nats-server.ts';
import { loopbackEnvironment, programArguments } from '../../support/broker/process.ts';

const PATIENTLY = { timeout: 90_000 };
const folder = temporaryFolder();
afterAll(() => folder.remove());

/** `polymq serve` as a cluster node, which may never become ready. */
async function serve(settings: Readonly<Record<string, string>>) {
  const port = String(await freePort());
  const own = { API_PORT: port, STORE_ENGINE: 'nats', NATS_REPLICAS: '1', NATS_PARTITIONS: '2' };
  const env = { ...process.env, ...loopbackEnvironment(folder.path), ...own, ...settings };
  const child = spawn(process.execPath, [...programArguments(), 'serve'], { env });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const exited = once(child, 'close').then(([code]) => code as number | null);
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  const status = async (path: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}${path}`)).status;
  return { port, child, exited, status, output: () => output };
}

async function natsWith(options: NatsOptions): Promise<NatsServers> {
  const nats = await startNats(options);
  onTestFinished(() => nats.stop());
  return nats;
}

async function serverThat(accept: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => accept(socket.on('error', () => undefined))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The error of a start that does not wait. */
function errorWith(nats: NonNullable<ConfigOverrides['nats']>): Promise<unknown> {
  const config = { host: '127.0.0.1', api: { port: 0 }, store: { engine: 'nats' as const }, nats };
  return startPolymq({ config }).then(
    (broker) => broker.stop(0),
    (error: unknown) => error,
  );
}

describe.skipIf(natsMissing !== undefined)('a node that starts before NATS', () => {
  it('is alive and not ready, says why, and serves when NATS is there', async () => {
    const nats = await natsWith({});
    await nats.kill(0);
    const node = await serve({ NATS_URL: nats.url });
    await expect.poll(() => node.status('/health'), PATIENTLY).toBe(200);
    expect(await node.status('/ready')).toBe(503);
    const cluster = await fetch(`http://127.0.0.1:${node.port}/api/v1/cluster`);
    expect(await cluster.text()).toContain('has not joined its cluster: NATS does not answer');
    expect(node.output()).toMatch(/retrying.*connection refused|connection refused.*retrying/);
    await nats.restart(0);
    await expect.poll(() => node.status('/ready'), PATIENTLY).toBe(200);
  });

  it('waits for JetStream to have a majority', async () => {
    const nats = await natsWith({ servers: 3 });
    await Promise.all([nats.kill(1), nats.kill(2)]);
    const node = await serve({ NATS_URL: nats.url, NATS_REPLICAS: '3' });
    await expect.poll(node.output, PATIENTLY).toMatch(/connected to NATS[^]*retrying/);
    const status = async () => (await fetch(`http://127.0.0.1:${node.port}/api/v1/cluster`)).text();
    await expect.poll(status, PATIENTLY).toMatch(/NATS answers, but .* most of its servers/);
    await Promise.all([nats.restart(1), nats.restart(2)]);
    await expect.poll(() => node.status('/ready'), PATIENTLY).toBe(200);
  });

  it('stops on SIGTERM in the middle of an attempt', async () => {
    let attempts = 0;
    const silent = await Promise.all([1, 2, 3].map(() => serverThat(() => attempts++)));
    const node = await serve({ NATS_URL: silent.join() });
    await expect.poll(() => attempts, PATIENTLY).toBeGreaterThan(0);
    node.child.kill('SIGTERM');
    expect(await node.exited).toBe(0);
    expect(node.output()).toContain('"message":"stopped"');
    expect(attempts).toBeLessThan(silent.length);
  });

  it.each([
    ['a wrong password', { NATS_PASSWORD: 'wrong' }, 'Authorization Violation'],
    ['more replicas than servers', { NATS_REPLICAS: '3' }, 'eplicas'],
  ])('exits with %s', async (_, settings, reason) => {
    const nats = await natsWith({
      config: 'authorization { user: a, password: b }',
      client: { user: 'a', pass: 'b' },
    });
    const node = await serve({
      NATS_URL: `${nats.url},127.0.0.1:1`,
      NATS_USER: 'a',
      NATS_PASSWORD: 'b',
      ...settings,
    });
    expect(await node.exited).toBe(1);
    expect(node.output()).toContain(reason);
    expect(node.output()).not.toContain('retrying');
  });

  it('exits when its API port is taken', async () => {
    const [, port = ''] = (await serverThat(() => undefined)).split(':');
    const node = await serve({ NATS_URL: '127.0.0.1:1', API_PORT: port });
    expect(await node.exited).toBe(1);
    expect(node.output()).toContain('EADDRINUSE');
  });
});

describe.skipIf(natsMissing !== undefined)('the reasons for which a node waits', () => {
  let pems: Record<'ca' | 'cert' | 'key', string>;
  let client: { ca: string; cert: string; key: string; servername: string };
  beforeAll(async () => {
    const authority = await TestAuthority.create();
    const { certificate: cert, key } = await authority.server('nats.test');
    pems = writePems(folder.path, { ca: authority.certificate, cert, key });
    const own = await authority.client('node');
    client = { ca: authority.certificate, cert: own.certificate, key: own.key, servername: 'nats.test' };
  });
  const tls = (more: string): string =>
    `tls { cert_file: "${pems.cert}", key_file: "${pems.key}", ca_file: "${pems.ca}", ${more} }`;

  it.each([
    ['a refused connection', () => Promise.resolve('127.0.0.1:1')],
    ['a proxy that closes the connection', () => serverThat((socket) => socket.end())],
    ['a proxy that resets the connection', () => serverThat((socket) => socket.resetAndDestroy())],
    ['a frozen server', () => serverThat(() => undefined)],
  ])('include %s', async (_, url) => {
    expect(await errorWith({ url: await url() })).toBeInstanceOf(NatsUnreachable);
  });

  function expectFinal(error: unknown, reason: RegExp): void {
    expect(error).toMatchObject({ kind: 'precondition', message: expect.stringMatching(reason) });
    expect(error).not.toBeInstanceOf(NatsUnreachable);
  }

  it('do not include certificates, even if another server is down', async () => {
    const nats = await natsWith({ config: tls('verify: true'), client: { tls: client } });
    const both = { url: `tls://${nats.url},127.0.0.1:1`, inOrder: true };
    expectFinal(await errorWith(both), /certificate/);
    expectFinal(await errorWith({ ...both, caFilename: pems.ca }), /certificate/);
  });

  it.skipIf(!natsIsAtLeast(11))('do not include a server with handshake_first', async () => {
    const nats = await natsWith({
      config: tls('handshake_first: true'),
      client: { tls: { ...client, handshakeFirst: true } },
    });
    expectFinal(await errorWith({ url: nats.url, caFilename: pems.ca }), /NATS_TLS_HANDSHAKE_FIRST=true/);
  });
});
