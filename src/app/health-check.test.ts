import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { TestAuthority, writePems } from '../../test/support/harness/certificates.ts';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { startServer } from '../../test/support/broker/server.ts';
import { createMemoryJournal, type MemoryFaults } from '../journal/memory/index.ts';
import { checkHealth } from './health-check.ts';
import type { ConfigOverrides } from './read-config.ts';

const folder = temporaryFolder();
let pems: Readonly<Record<'ca' | 'cert' | 'key' | 'clientCert' | 'clientKey', string>>;

beforeAll(async () => {
  const authority = await TestAuthority.create();
  const [server, client] = await Promise.all([authority.server(), authority.client('health')]);
  pems = writePems(folder.path, {
    ca: authority.certificate,
    cert: server.certificate,
    key: server.key,
    clientCert: client.certificate,
    clientKey: client.key,
  });
});
afterAll(() => folder.remove());

async function start(security: ConfigOverrides['security'] = {}) {
  const faults: MemoryFaults = {};
  const journal = createMemoryJournal({ faults });
  const server = await startServer({ connectors: [], journal, config: { security } });
  onTestFinished(() => server.stop(0));
  return { server, faults, port: String(server.address('api').port) };
}

function file(name: string, content: string): string {
  const path = join(folder.path, name);
  writeFileSync(path, content);
  return path;
}

const commandLine = (...words: string[]): string => file('cmdline', `${words.join('\0')}\0`);
const ANSWERED = { healthy: true, message: expect.stringContaining('answered 200') };

describe('the container health check', () => {
  it('passes during a disk alarm and fails, with the reason, when the store has failed', async () => {
    const { port, faults } = await start();
    faults.lowSpace = true;
    expect(await checkHealth({ API_PORT: port })).toEqual(ANSWERED);
    faults.broken = true;
    expect(await checkHealth({ API_PORT: port })).toEqual({
      healthy: false,
      message: expect.stringMatching(/answered 503.*store has failed/),
    });
  });

  it('takes the port from the configuration file', async () => {
    const { port } = await start();
    const config = file('polymq.yaml', `api: { port: ${port} }`);
    expect(await checkHealth({ POLYMQ_CONFIG: config })).toEqual(ANSWERED);
    const flags = commandLine('node', 'main.js', 'serve', '--config', config);
    expect(await checkHealth({}, flags)).toEqual(ANSWERED);
  });

  it("takes the port from the broker's flags, also behind an init process", async () => {
    const { port } = await start();
    const flags = commandLine('docker-init', '--', 'node', 'main.js', 'serve', '--all', '--api-port', port);
    expect(await checkHealth({ API_PORT: '0' }, flags)).toEqual(ANSWERED);
  });

  it('uses the environment when process 1 is not the broker or cannot be read', async () => {
    const { port } = await start();
    expect(await checkHealth({ API_PORT: port }, commandLine('sh', '-c', 'start.sh'))).toEqual(ANSWERED);
    expect(await checkHealth({ API_PORT: port }, join(folder.path, 'missing'))).toEqual(ANSWERED);
  });

  it('speaks TLS when the broker has a certificate', async () => {
    const { port } = await start({ certFilename: pems.cert, keyFilename: pems.key });
    const tls = { SECURITY_CERT_FILENAME: pems.cert, SECURITY_KEY_FILENAME: pems.key };
    expect(await checkHealth({ API_PORT: port, ...tls })).toEqual(ANSWERED);
  });

  it('with mutual TLS, uses the client certificate or else checks only that the port is open', async () => {
    const { port } = await start({ certFilename: pems.cert, keyFilename: pems.key, caFilename: pems.ca });
    const environment = {
      API_PORT: port,
      SECURITY_CERT_FILENAME: pems.cert,
      SECURITY_KEY_FILENAME: pems.key,
      SECURITY_CA_FILENAME: pems.ca,
    };
    const client = { POLYMQ_CERT: pems.clientCert, POLYMQ_KEY: pems.clientKey };
    expect(await checkHealth({ ...environment, ...client })).toEqual(ANSWERED);
    expect(await checkHealth(environment)).toEqual({
      healthy: true,
      message: expect.stringContaining('set POLYMQ_CERT and POLYMQ_KEY'),
    });
    expect(await checkHealth({ ...environment, POLYMQ_CERT: pems.clientCert })).toEqual({
      healthy: false,
      message: expect.stringContaining('must be set together'),
    });
  });

  it('fails when the broker has stopped', async () => {
    const { port, server } = await start();
    await server.stop(0);
    expect(await checkHealth({ API_PORT: port })).toEqual({
      healthy: false,
      message: expect.stringContaining('ECONNREFUSED'),
    });
  });

  it.each(['0', 'eighty'])('fails and names the setting when API_PORT is %s', async (port) => {
    expect(await checkHealth({ API_PORT: port })).toEqual({
      healthy: false,
      message: expect.stringContaining('API_PORT'),
    });
  });
});
