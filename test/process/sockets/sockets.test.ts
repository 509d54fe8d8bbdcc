// What connectors expect of a socket. Each test runs on the main thread's own sockets too, which shows that the expectation is Node's.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import tls from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { holderOf } from '../../../src/base/memory/holder.ts';
import { dialledName, guessDialledHost } from '../../../src/transport/net/certificate-hosts.ts';
import { inputOf } from '../../../src/transport/net/connection-input.ts';
import { writeOutput } from '../../../src/transport/net/socket-memory.ts';
import { READ_BYTES_MAX, THREAD_LIMITS } from '../../../src/transport/net/threads/protocol.ts';
import { pollThreadsOf, ThreadSocket } from '../../../src/transport/net/threads/thread-socket.ts';
import { isSecure, peerNameOf, type TlsSource } from '../../../src/transport/net/tls-gate.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { closeOf, expectToCarry, HOST, startListener } from './listener.ts';

const MIB = 2 ** 20;
/** More than the kernel's buffers of both ends take. */
const FLOOD_BYTES = 48 * MIB;

const authority = await TestAuthority.create();
const [own, alice] = await Promise.all([authority.server(), authority.client('alice')]);

function tlsOf(more: Partial<TlsSource> = {}) {
  const source: TlsSource = {
    credentials: { ...own, authority: authority.certificate },
    clientCertificate: 'optional',
    allowPlain: false,
    certificateIdentity: true,
    onChange: () => () => undefined,
    ...more,
  };
  return { source, protocols: ['h2'] };
}

function dialTls(port: number, more: tls.ConnectionOptions = {}): tls.TLSSocket {
  const options = {
    host: HOST,
    servername: 'localhost',
    port,
    ca: authority.certificate,
    allowHalfOpen: true,
  };
  return tls.connect({ ...options, ...more });
}

function readAll(socket: Socket): Promise<Buffer> {
  return buffer(socket.iterator({ destroyOnReturn: false }));
}

describe.each([0, 1])('with %i I/O threads', (count) => {
  describe.each(['TCP', 'TLS'])('a %s connection', (kind) => {
    async function start() {
      const rig = await startListener(count, kind === 'TLS' ? { tls: tlsOf() } : {});
      return { ...rig, open: () => rig.open(kind === 'TLS' ? dialTls(rig.port) : undefined) };
    }

    it('carries writes of every size in order, beside others, and answers after the client has ended', async () => {
      const { open } = await start();
      const { writeBytesMax } = THREAD_LIMITS;
      const sizes = [writeBytesMax, 1, 0, writeBytesMax - 1, 1, 3 * MIB + 1, 1000, writeBytesMax + 1];
      const exchange = async (): Promise<void> => {
        const { client, server } = await open();
        expect(server instanceof ThreadSocket).toBe(count > 0);
        const chunks = sizes.map((size) => randomBytes(size));
        const whole = Buffer.concat(chunks);
        server.allowHalfOpen = true;
        client.end(whole);
        expect((await readAll(server)).equals(whole)).toBe(true);
        for (const chunk of chunks) writeOutput(server, chunk);
        expect([server.bytesRead, server.bytesWritten]).toEqual([whole.length, whole.length]);
        server.end();
        const [received, hasFailed] = await Promise.all([readAll(client), closeOf(server)]);
        expect([received.equals(whole), hasFailed]).toEqual([true, false]);
      };
      await Promise.all([exchange(), exchange(), exchange()]);
    });

    it('reads little while it is paused, and loses nothing', async () => {
      const { client, server } = await (await start()).open();
      let received = 0;
      server.on('data', ({ length }: Buffer) => (received += length));
      inputOf(server).set('quota', true);
      client.end(Buffer.alloc(FLOOD_BYTES));
      await expect.poll(() => server.bytesRead).toBeGreaterThan(0);
      for (let i = 0; i < 50; i++) await pollThreadsOf([server]);
      expect(received).toBe(0);
      expect(server.bytesRead).toBeLessThanOrEqual(THREAD_LIMITS.burstBytesMax + 3 * READ_BYTES_MAX);
      inputOf(server).set('quota', false);
      await closeOf(server);
      expect(received).toBe(FLOOD_BYTES);
    });

    it('charges what its client has not read, and counts no such delivery as begun', async () => {
      const { open, memory } = await start();
      const { client, server } = await open();
      const holder = holderOf(server);
      const [first, second] = [FLOOD_BYTES, 1].map((bytes) => {
        const position = holder.output.next();
        writeOutput(server, Buffer.alloc(bytes));
        return position;
      });
      await expect.poll(() => holder.line!.sentBytes()).toBeGreaterThan(0);
      const copiedBytes = count === 0 ? 0 : THREAD_LIMITS.writeBytesMax;
      expect(memory.connections.heldBytes).toBe(FLOOD_BYTES + 1 + copiedBytes);
      expect([holder.output.hasBegun(first!), holder.output.hasBegun(second!)]).toEqual([true, false]);
      client.resume();
      await expect.poll(() => memory.connections.heldBytes).toBe(0);
      expect(holder.output.hasBegun(second!)).toBe(true);
    });

    it('keeps what it has read while it was paused, when the client resets it', async () => {
      const { open, dial } = await startListener(count, kind === 'TLS' ? { tls: tlsOf() } : {});
      const tcp = dial();
      const { client, server } = await open(kind === 'TLS' ? dialTls(0, { socket: tcp }) : tcp);
      server.on('data', () => undefined);
      inputOf(server).set('quota', true);
      client.write('last words');
      await expect.poll(() => server.readableLength).toBeGreaterThan(0);
      tcp.resetAndDestroy();
      await closeOf(server);
      expect(String(Buffer.concat(inputOf(server).takeUnread()))).toBe('last words');
    });

    it('sends the small writes that precede its close', async () => {
      const { open, threads } = await start();
      const { client, server } = await open();
      for (const word of ['one', 'two', 'three']) server.write(word);
      server.destroy();
      const [received] = await Promise.all([readAll(client), threads.stop()]);
      // On the main thread, TLS keeps the later writes back until the first has ended.
      expect(String(received)).toMatch(count === 0 && kind === 'TLS' ? /^one/ : /^onetwothree$/);
    });

    it('writes its last bytes before it is closed, and reports a reset as a failure', async () => {
      const { open, listener } = await start();
      const destroyed = await open();
      await expectToCarry(destroyed);
      await expect.poll(() => destroyed.server.writableLength).toBe(0);
      destroyed.server.write('last words');
      destroyed.server.destroy();
      expect(String(await readAll(destroyed.client))).toBe('last words');

      const flooded = await open();
      flooded.server.write(Buffer.alloc(FLOOD_BYTES));
      await expect.poll(() => flooded.client.readableLength).toBeGreaterThan(0);
      // A client that closes with unread input resets the connection.
      flooded.client.destroy();
      expect(await closeOf(flooded.server)).toBe(true);

      const drained = await open();
      drained.server.write(Buffer.alloc(2 * MIB));
      const [received] = await Promise.all([readAll(drained.client), listener.drain(60_000)]);
      expect([received.length, listener.connections]).toEqual([2 * MIB, 0]);
    });
  });

  it("shows the client's certificate and the dialled name, and tells plain clients apart", async () => {
    const settings = tlsOf({ allowPlain: true });
    const { open, port, dial } = await startListener(count, { tls: settings });
    const factsOf = ({ server }: { server: Socket }) => [
      isSecure(server),
      peerNameOf(server, settings.source),
      dialledName(server),
      guessDialledHost(server, HOST),
    ];
    const stranger = await (await TestAuthority.create('other')).client('alice');
    const named = dialTls(port, { cert: alice.certificate, key: alice.key, ALPNProtocols: ['h2'] });
    expect(factsOf(await open(named))).toEqual([true, 'alice', 'localhost', HOST]);
    expect(named.alpnProtocol).toBe('h2');
    const forged = dialTls(port, { cert: stranger.certificate, key: stranger.key });
    expect(factsOf(await open(forged))).toEqual([true, undefined, 'localhost', HOST]);
    const plain = dial();
    plain.end('hello');
    const opened = await open(plain);
    expect(factsOf(opened)).toEqual([false, undefined, undefined, HOST]);
    expect(String(await readAll(opened.server))).toBe('hello');
  });

  it('finds no name in a resumed session that had no certificate', async () => {
    const settings = tlsOf();
    const { open, port } = await startListener(count, { tls: settings });
    const first = dialTls(port);
    const [[session]] = await Promise.all([once(first, 'session'), open(first)]);
    const resumed = dialTls(port, { session });
    const [{ server }] = await Promise.all([open(resumed), once(resumed, 'secureConnect')]);
    expect([resumed.isSessionReused(), peerNameOf(server, settings.source)]).toEqual([true, undefined]);
  });

  it('resumes a session on any thread, until the certificate is replaced', async () => {
    let changed = (): void => undefined;
    const settings = tlsOf({ onChange: (listener) => ((changed = listener), () => undefined) });
    const { open, port } = await startListener(2 * count, { tls: settings });
    const first = dialTls(port);
    const [[session], earlier] = await Promise.all([once(first, 'session'), open(first)]);
    const tryToResume = async (ca: string): Promise<boolean> => {
      const client = dialTls(port, { session, ca });
      await Promise.all([open(client), once(client, 'secureConnect')]);
      return client.isSessionReused();
    };
    for (let i = 0; i < 2; i++) expect(await tryToResume(authority.certificate)).toBe(true);
    const next = await TestAuthority.create('next');
    Object.assign(settings.source, {
      credentials: { ...(await next.server()), authority: next.certificate },
    });
    changed();
    for (let i = 0; i < 2; i++) expect(await tryToResume(next.certificate)).toBe(false);
    await expectToCarry({ ...earlier, server: earlier.server.resume() });
  });

  it("keeps the process's lowest version of TLS, and names the setting that refuses a client", async () => {
    const usual = tls.DEFAULT_MIN_VERSION;
    tls.DEFAULT_MIN_VERSION = 'TLSv1.3';
    onTestFinished(() => void (tls.DEFAULT_MIN_VERSION = usual));
    const { port, lines } = await startListener(count, { tls: tlsOf({ clientCertificate: 'required' }) });
    const older = dialTls(port, { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2' });
    await expect(once(older, 'secureConnect')).rejects.toThrow('protocol version');
    const anonymous = dialTls(port).on('error', () => undefined);
    await expect.poll(() => lines).toContain('Refused a client because of the setting SECURITY_CLIENT_CERT');
    anonymous.destroy();
  });

  it('counts unfinished handshakes towards the limit, and ends them at a stop', async () => {
    const { dial, listener } = await startListener(count, { tls: tlsOf(), connectionsMax: 2 });
    const silent = [dial(), dial(), dial()];
    const ends = silent.map((socket) => once(socket.resume(), 'end'));
    await expect.poll(() => listener.refusedConnections).toBe(1);
    await listener.stop();
    await Promise.all(ends);
    for (const socket of silent) socket.destroy();
  });

  it('times out, resets clients during an outage, and frees its port while connections stay open', async () => {
    const { open, dial, listener, port } = await startListener(count);
    await listener.setOutage('refuse');
    await expect(readAll(dial())).rejects.toThrow('ECONNRESET');
    await listener.setOutage(undefined);
    const pair = await open();
    await once(pair.server.resume().setTimeout(1), 'timeout');
    listener.unbind();
    const next = createServer();
    await once(next.listen(port, HOST), 'listening');
    next.close();
    await expectToCarry(pair);
  });
});
