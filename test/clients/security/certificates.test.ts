import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { certificateExpiries } from '../../support/deploy-files/monitoring.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';

const DAY_MS = 86_400_000;
const read = (folder: string, name: string): string => readFileSync(join(folder, name), 'utf8');
const endOf = (folder: string, name: string): number =>
  Date.parse(new X509Certificate(read(folder, name)).validTo) / 1000;

async function secure(folder: string, flags: readonly string[], daysAgo = 0) {
  let output = '';
  const code = await runProgram(['secure', folder, ...flags], {
    environment: {},
    out: (line) => (output += line),
    error: (line) => (output += line),
    input: () => Readable.from([]),
    clock: new ManualClock(Date.now() - daysAgo * DAY_MS),
  });
  return { code, output };
}

async function setUp(hosts: readonly string[], daysAgo = 0): Promise<string> {
  const folder = folderWith({});
  expect(
    await secure(
      folder,
      hosts.map((host) => `--host=${host}`),
      daysAgo,
    ),
  ).toMatchObject({ code: 0 });
  return folder;
}

async function serve(folder: string, variables: Record<string, string> = {}) {
  const broker = await startDev({
    POLYMQ_CONFIG: join(folder, 'polymq.yaml'),
    CONNECTORS_AMQP_TLS_PORT: '0',
    POLYMQ_HOST: '127.0.0.1',
    ...variables,
  });
  const password = /admin~(\w+)/.exec(read(folder, 'admin.env'))![1]!;
  const call = async (
    path: string,
    { ca = read(folder, 'ca.pem'), called = 'localhost', body = '' } = {},
  ): Promise<string> => {
    const { host, port } = broker.running.address('api');
    const headers = {
      host: called,
      authorization: `Bearer admin~${password}`,
      'content-type': 'application/json',
    };
    const sent = request({
      host,
      port,
      path,
      ca,
      headers,
      servername: 'localhost',
      agent: false,
      method: body === '' ? 'GET' : 'POST',
    });
    return text(((await once(sent.end(body), 'response')) as [IncomingMessage])[0]);
  };
  return { ...broker, password, call };
}

describe('the addresses of a secured broker', () => {
  it.each([
    [['a.test', 'b.test'], 'localhost', 'a.test'],
    [['a.test', 'b.test'], 'b.test', 'b.test'],
    [['a.test'], 'proxy.test', 'a.test'],
    [['*.a.test'], 'mq.a.test', 'mq.a.test'],
    [['2001:db8::1'], '[::1]', '[2001:db8::1]'],
    [[], 'localhost', 'localhost'],
  ])('for %j, asked at %s, have the host %s', async (hosts, called, expected) => {
    const { call } = await serve(await setUp(hosts));
    for (const [path, body] of Object.entries({ '': '{"name":"shop"}', '/shop/rotate': '{}' })) {
      const { TLS: _, ...clients } = JSON.parse(await call(`/api/v1/users${path}`, { called, body })).secret
        .clients;
      expect(Object.values<string>(clients).filter((line) => !line.includes(`${expected}:`))).toEqual([]);
    }
  });

  // 127.0.0.2 stands for an address that the certificate lacks.
  it.skipIf(process.platform !== 'linux').each([
    [['a.test', '*.b.test'], 'mq.b.test', 'mq.b.test'],
    [['a.test', '192.0.2.1'], '', '192.0.2.1'],
    [['mq'], '', 'mq'],
    [['mq', '127.0.0.2'], '', '127.0.0.2'],
    [['a.test'], 'unverified.test', '127.0.0.2'],
  ])('for %j tell a Kafka client that sends the name "%s" to use %s', async (hosts, servername, expected) => {
    const { running, password } = await serve(await setUp(hosts), { POLYMQ_HOST: '127.0.0.2' });
    const { host, port } = running.address('kafka-tls');
    const admin = new Kafka({
      brokers: [`${host}:${port}`],
      logLevel: logLevel.NOTHING,
      connectionTimeout: 60_000,
      sasl: { mechanism: 'plain', username: 'admin', password },
      socketFactory: ({ onConnect }) =>
        connect({ host, port, servername, rejectUnauthorized: false }, onConnect),
    }).admin();
    onTestFinished(() => admin.disconnect());
    await admin.connect();
    expect((await admin.describeCluster()).brokers).toMatchObject([{ host: expected }]);
  });

  it('cause a warning if the certificate lacks one', async () => {
    const { logged } = await serve(await setUp(['a.test']), { CONNECTORS_KAFKA_ADVERTISED_HOST: 'b.test' });
    expect(
      logged.filter((line) => line.includes('advertises b.test, which the certificate lacks')),
    ).toHaveLength(1);
  });
});

describe('a renewal', () => {
  it('follows a warning, and needs neither a restart nor a change to clients', async () => {
    const folder = await setUp(['a.test', '2001:db8::1'], 810);
    const ca = read(folder, 'ca.pem');
    const { running, logged, call } = await serve(folder);
    expect(logged).toContainEqual(expect.stringContaining('The server certificate expires soon'));
    const before = { server: endOf(folder, 'server.pem'), authority: endOf(folder, 'ca.pem') };
    expect(certificateExpiries(await call('/metrics'))).toEqual(before);

    const { output } = await secure(folder, ['--renew', '--host', 'b.test']);
    expect(output).toContain('for a.test, 2001:db8::1, b.test, localhost, 127.0.0.1, ::1');
    running.reload();
    const server = endOf(folder, 'server.pem');
    expect(server - before.server).toBeGreaterThan(809 * 86_400);
    expect(certificateExpiries(await call('/metrics', { ca }))).toEqual({ ...before, server });
  });

  it('does not outlast the authority, and says how to replace that', async () => {
    const folder = await setUp([], 3660);
    expect(await secure(folder, ['--renew'], 100)).toEqual({
      code: 0,
      output: expect.stringContaining('--new-authority'),
    });
    expect(endOf(folder, 'server.pem')).toBe(endOf(folder, 'ca.pem'));
    expect(await secure(folder, ['--renew'])).toEqual({
      code: 1,
      output: expect.stringContaining('authority expired'),
    });
    const key = read(folder, 'ca.key');
    expect(await secure(folder, ['--new-authority'])).toMatchObject({ code: 0 });
    expect(await secure(folder, ['--new-authority'])).toEqual({
      code: 1,
      output: expect.stringContaining('already has'),
    });
    expect(read(folder, 'ca.key.old')).toBe(key);
    if (process.platform !== 'win32')
      for (const name of ['ca.key', 'ca.key.old']) expect(statSync(join(folder, name)).mode & 0o077).toBe(0);
    expect(await secure(folder, ['--renew'])).toEqual({
      code: 0,
      output: expect.not.stringContaining('authority'),
    });
  });

  it("of a set-up without the authority's key locks out no client that trusts both authorities", async () => {
    const folder = folderWith({});
    await secure(folder, []);
    rmSync(join(folder, 'ca.key'));
    const old = read(folder, 'ca.pem');
    const { running, call } = await serve(folder);
    const accepts = (...trusted: string[]): Promise<boolean[]> => {
      running.reload();
      return Promise.all(trusted.map((ca) => call('/health', { ca }).then(Boolean, () => false)));
    };
    await secure(folder, ['--new-authority']);
    const both = read(folder, 'ca.pem');
    const first = new X509Certificate(both).toString();
    expect(await accepts(old, both, first)).toEqual([true, true, false]);
    await secure(folder, ['--renew']);
    expect(await accepts(old, both, first)).toEqual([false, true, true]);
  });

  it('changes nothing without the right key, or for a certificate from elsewhere', async () => {
    const folder = await setUp([]);
    const refuses = async (flag: string, reason: string): Promise<void> => {
      const contents = (): string[] => readdirSync(folder).map((name) => read(folder, name));
      const before = contents();
      expect(await secure(folder, [flag])).toEqual({ code: 1, output: expect.stringContaining(reason) });
      expect(contents()).toEqual(before);
    };
    copyFileSync(join(folder, 'server.key'), join(folder, 'ca.key'));
    await refuses('--renew', 'is not the unencrypted key');
    rmSync(join(folder, 'ca.key'));
    await refuses('--renew', 'Put it back');
    writeFileSync(join(folder, 'server.pem'), (await (await TestAuthority.create()).server()).certificate);
    await refuses('--new-authority', 'where it was issued');
    rmSync(join(folder, 'ca.pem'));
    await refuses('--renew', 'ca.pem cannot be read');
  });
});
