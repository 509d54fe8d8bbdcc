import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { connectNats, dialServer } from '../../../src/cluster/nats/connection.ts';
import { TestAuthority, writePems } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import {
  natsIsAtLeast,
  natsMissing,
  startNats,
  type NatsServers,
} from '../../support/cluster/nats-server.ts';

const LOGIN = { user: 'poly', password: 'secret' };

/** A server without TLS that greets like NATS and records what it is sent. */
async function plaintextServer(greeting: object = {}) {
  const seen = { text: '', closed: 0 };
  const server = createServer((socket) => {
    socket.on('data', (chunk) => (seen.text += chunk.toString())).on('error', () => undefined);
    socket.on('close', () => seen.closed++);
    socket.write(`INFO ${JSON.stringify({ version: '2.14.0', proto: 1, ...greeting })}\r\n`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { port, address: `127.0.0.1:${port}`, seen };
}

describe('tls:// and a server without TLS', () => {
  const greetings = [{}, { tls_available: 1 }];

  it.each(greetings)('the node sends nothing after the greeting %j', async (greeting) => {
    const { address, seen } = await plaintextServer(greeting);
    await expect(startNatsNode({ url: `tls://${address}`, ...LOGIN })).rejects.toThrow(
      'the server has no TLS',
    );
    await vi.waitUntil(() => seen.closed > 0);
    expect(seen.text).toBe('');
  });

  it.each(greetings)('the bus sends nothing after the greeting %j', async (greeting) => {
    const { address, port, seen } = await plaintextServer(greeting);
    const server = {
      listen: address,
      hostname: '127.0.0.1',
      port,
      tlsName: '',
      gossiped: false,
      lastConnect: 0,
    };
    const identity = { name: 'bus', servers: [`tls://${address}`], ...LOGIN };
    await expect(dialServer(server, identity)).rejects.toThrow('the server has no TLS');
    await vi.waitUntil(() => seen.closed > 0);
    expect(seen.text).toBe('');
  });

  it('one tls:// URL requires TLS of the other servers in the list', async () => {
    const [first, second] = [await plaintextServer(), await plaintextServer()];
    const url = `nats://${first.address},tls://${second.address}`;
    await expect(startNatsNode({ url, ...LOGIN })).rejects.toThrow('the server has no TLS');
    await vi.waitUntil(() => first.seen.closed > 0 && second.seen.closed > 0);
    expect(first.seen.text + second.seen.text).toBe('');
  });
});

describe.skipIf(natsMissing !== undefined)('a NATS server whose certificate has its IP address', () => {
  const folder = temporaryFolder();
  let ca: string;
  let paths: Record<'ca' | 'cert' | 'key', string>;
  beforeAll(async () => {
    const authority = await TestAuthority.create();
    const { certificate: cert, key } = await authority.server('nats.test');
    ca = authority.certificate;
    paths = writePems(folder.path, { ca, cert, key });
  });
  afterAll(() => folder.remove());

  async function start(handshakeFirst: boolean): Promise<NatsServers> {
    const first = handshakeFirst ? ', handshake_first: true' : '';
    const nats = await startNats({
      config: `tls { cert_file: "${paths.cert}", key_file: "${paths.key}"${first} }`,
      client: { tls: { ca, handshakeFirst, ...{ servername: 'nats.test' } } },
    });
    onTestFinished(() => nats.stop());
    return nats;
  }

  it('is accepted by both connections, but only with its CA', async () => {
    const url = `tls://${(await start(false)).url}`;
    await expect(startNatsNode({ url })).rejects.toThrow('certificate');
    expect((await startNatsNode({ url, caFilename: paths.ca })).phase).toBe('serving');
    await expect(startNatsNode({ url, caFilename: paths.ca, tlsHandshakeFirst: true })).rejects.toThrow(
      'unset NATS_TLS_HANDSHAKE_FIRST',
    );
  });

  it.skipIf(!natsIsAtLeast(11))('is reached with handshake_first', async () => {
    const settings = { url: `tls://${(await start(true)).url}`, caFilename: paths.ca };
    const withoutSetting = expect(startNatsNode(settings)).rejects.toThrow(
      'set NATS_TLS_HANDSHAKE_FIRST=true',
    );
    expect((await startNatsNode({ ...settings, tlsHandshakeFirst: true })).phase).toBe('serving');
    await withoutSetting;
  });

  it('may announce a server without TLS, which is sent nothing', async () => {
    const announced = await plaintextServer();
    const info = { version: '2.14.0', proto: 1, max_payload: 1 << 20, connect_urls: [announced.address] };
    const pems = { cert: readFileSync(paths.cert), key: readFileSync(paths.key) };
    const announcer = createServer((plain) => {
      plain.on('error', () => undefined).write(`INFO ${JSON.stringify({ ...info, tls_required: true })}\r\n`);
      const socket = new TLSSocket(plain, { isServer: true, ...pems }).on('error', () => undefined);
      socket.on('data', (chunk: Buffer) => chunk.includes('PING') && socket.write('PONG\r\n'));
    }).listen(0, '127.0.0.1');
    await once(announcer, 'listening');
    onTestFinished(() => void announcer.close());
    const nc = await connectNats({
      servers: [`tls://127.0.0.1:${(announcer.address() as AddressInfo).port}`],
      tls: { ca: () => ca, pair: undefined },
      ...LOGIN,
      name: 'n',
      log: silentLog,
    });
    onTestFinished(() => nc.close());
    await nc.reconnect();
    await vi.waitUntil(() => announced.seen.closed > 0, 10_000);
    expect(announced.seen.text).toBe('');
  });
});
