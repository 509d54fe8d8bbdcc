import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { connect as connectPlain, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { connectNats, NATS_CONNECTION_LIMITS } from '../../../src/cluster/nats/connection.ts';
import { connectSubjects } from '../../../src/cluster/nats/bus-connection.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const { pingIntervalMs, pingsUnanswered, reconnectMs } = NATS_CONNECTION_LIMITS;
const NOTHING = new Uint8Array(0);
const PATIENTLY = { timeout: 10_000, interval: 5 };

/** A TCP proxy to a server, on which single connections can be made to fail. */
async function startProxy(url: string) {
  const ends: Socket[] = [];
  const proxy = { url: '', ends, next: 'passes' as 'passes' | 'is refused' | 'hangs' };
  const server = createServer((near) => {
    ends.push(near.on('error', () => undefined));
    if (proxy.next === 'is refused') near.end("-ERR 'maximum connections exceeded'\r\n");
    if (proxy.next !== 'passes') return;
    const far = connect(Number(url.split(':')[1]), '127.0.0.1').on('error', () => undefined);
    near.on('close', () => far.destroy()).pipe(far);
    far.pipe(near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const end of ends) end.destroy();
  });
  proxy.url = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return proxy;
}

/** Holds back the NATS client's timers of exactly `ms`, so that the test decides when the latest one fires. */
function interceptTimers(ms: number): { fire(): void } {
  const real = setTimeout;
  let latest: (() => void) | undefined;
  const spy = vi.spyOn(globalThis, 'setTimeout').mockImplementation((run: () => void, delay?: number) => {
    if (delay !== ms) return real(run, delay);
    latest = run;
    return real(() => undefined, 0);
  });
  onTestFinished(() => spy.mockRestore());
  return { fire: () => latest?.() };
}

describe.skipIf(natsMissing !== undefined)("the bus's own connection to NATS", () => {
  let nats: NatsServers;
  let fresh = 0;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());

  async function client(...servers: string[]) {
    const nc = await connectNats({ servers, inOrder: true, name: 'test', log: silentLog });
    onTestFinished(() => nc.close());
    return nc;
  }

  /** A node that subscribes to its own subject. */
  async function node(...servers: string[]) {
    return nodeBeside(await client(...servers));
  }

  async function nodeBeside(beside: NatsConnection) {
    const [clock, heard] = [new ManualClock(), [] as string[]];
    const subjects = await connectSubjects({ beside, identity: { name: 'bus' }, clock, log: silentLog });
    const subject = `node${fresh++}`;
    subjects.listen(`${subject}.>`, {
      message: (bytes) => {
        if (bytes.toString() === 'throw') throw new Error('The listener failed');
        heard.push(bytes.toString());
      },
      unheard: (reply) => heard.push(`unheard ${reply}`),
      broke: () => heard.push('broke'),
    });
    await subjects.flush();
    /** Resolves when the node receives its own message. The clock advances while it is disconnected. */
    const echoes = async (text: string): Promise<void> => {
      await vi.waitFor(() => {
        clock.advance(reconnectMs);
        subjects.publish(`${subject}.1`, NOTHING, Buffer.from(text));
      }, PATIENTLY);
      await vi.waitFor(() => expect(heard.at(-1)).toBe(text), PATIENTLY);
    };
    return { beside, clock, heard, subjects, subject, echoes };
  }

  it('reconnects to the server that was dialled longest ago, not to the one it has just left', async () => {
    const [first, second] = [await startProxy(nats.url), await startProxy(nats.url)];
    const nc = await client(first.url, second.url);
    const visited = [nc.getServer()];
    await nc.reconnect();
    for await (const status of nc.status()) {
      if (status.type !== 'reconnect') continue;
      if (visited.push(status.server) === 3) break;
      await nc.reconnect();
    }
    expect(visited).toEqual([first.url, second.url, first.url]);
  });

  it('exchanges messages with a plain NATS client', async () => {
    const { subjects, subject, heard, beside } = await node(nats.url);
    const texts = Array.from({ length: 300 }, (_, i) => `${i} `.repeat(i * 20));
    beside.subscribe('mirror', { callback: (_error, message) => void message.respond(message.data) });
    await beside.flush();
    const head = Buffer.alloc(1);
    for (const [i, text] of texts.entries()) {
      head.write(String(i % 10));
      subjects.publish('mirror', head, Buffer.from(text), `${subject}.${i}`);
    }
    await vi.waitFor(() => expect(heard).toHaveLength(texts.length), PATIENTLY);
    expect(heard).toEqual(texts.map((text, i) => `${i % 10}${text}`));
  });

  it('is notified when a subject has no subscriber', async () => {
    const { subjects, subject, heard } = await node(nats.url);
    subjects.publish('nobody', NOTHING, NOTHING, `${subject}.7`);
    await subjects.flush();
    expect(heard).toEqual([`unheard ${subject}.7`]);
  });

  it('sends what was published before it is closed', async () => {
    const [from, to] = [await node(nats.url), await node(nats.url)];
    from.subjects.publish(`${to.subject}.1`, NOTHING, Buffer.from('last words'));
    await from.subjects.close();
    await vi.waitFor(() => expect(to.heard).toEqual(['last words']), PATIENTLY);
    expect(from.clock.pending).toBe(0);
    expect(() => from.subjects.publish('a', NOTHING, NOTHING)).toThrow('Not connected to NATS');
  });

  it('reports the reason when its login is refused', async () => {
    const proxy = await startProxy(nats.url);
    const [beside, clock] = [await client(proxy.url), new ManualClock()];
    proxy.next = 'is refused';
    await expect(
      connectSubjects({ beside, identity: { name: 'bus' }, clock, log: silentLog }),
    ).rejects.toThrow(/Cannot open a second connection.*maximum connections/);
    expect(clock.pending).toBe(0);
  });

  it('sends no credentials to a server without TLS when TLS is required', async () => {
    const parts = { beside: await client(nats.url), clock: new ManualClock(), log: silentLog };
    await expect(connectSubjects({ ...parts, identity: { name: 'bus', tls: {} } })).rejects.toThrow('no TLS');
  });

  it('reports a lost connection, refuses to publish meanwhile, and subscribes again', async () => {
    const proxy = await startProxy(nats.url);
    const { subjects, heard, echoes } = await node(proxy.url);
    proxy.ends[1]?.destroy();
    await expect(subjects.flush()).rejects.toMatchObject({ kind: 'unavailable' });
    expect(() => subjects.publish('a', NOTHING, NOTHING)).toThrow('Not connected to NATS');
    await echoes('again');
    expect(heard).toEqual(['broke', 'again']);
  });

  it('stays with a server that answers, and leaves one that has stopped reading', async () => {
    const proxy = await startProxy(nats.url);
    // Only the bus's connection uses this ping interval.
    const beside = await connectPlain({ servers: proxy.url });
    onTestFinished(() => beside.close());
    const pings = interceptTimers(pingIntervalMs);
    const { subjects, heard, echoes } = await nodeBeside(beside);
    for (let i = 0; i < 2 * pingsUnanswered; i++) {
      pings.fire();
      await subjects.flush();
    }
    proxy.ends[1]?.unpipe();
    // More than the socket buffers hold.
    for (let i = 0; i < 64; i++) subjects.publish('nobody', NOTHING, Buffer.alloc(1 << 19));
    const flushed = subjects.flush();
    for (let i = 0; i <= pingsUnanswered; i++) pings.fire();
    await expect(flushed).rejects.toMatchObject({ kind: 'unavailable' });
    expect(heard).toEqual(['broke']);
    await echoes('again');
  });

  it('gives up on a server that sends no greeting, closes that socket, and tries again', async () => {
    const proxy = await startProxy(nats.url);
    const { clock, heard, echoes } = await node(proxy.url);
    proxy.next = 'hangs';
    proxy.ends[1]?.destroy();
    await vi.waitFor(() => expect(heard).toEqual(['broke']), PATIENTLY);
    clock.advance(reconnectMs);
    await vi.waitFor(() => expect(proxy.ends).toHaveLength(3), PATIENTLY);
    proxy.next = 'passes';
    await vi.waitFor(() => expect(proxy.ends[2]?.resume().closed).toBe(true), PATIENTLY);
    await echoes('again');
  });

  it('reconnects when its listener throws', async () => {
    const { subjects, subject, heard, echoes } = await node(nats.url);
    subjects.publish(`${subject}.1`, NOTHING, Buffer.from('throw'));
    await vi.waitFor(() => expect(heard).toEqual(['broke']), PATIENTLY);
    await echoes('again');
  });

  it('follows the main connection to another server, and closes with it', async () => {
    const [first, second] = [await startProxy(nats.url), await startProxy(nats.url)];
    const { beside, heard, echoes, clock } = await node(first.url, second.url);
    await beside.reconnect();
    await vi.waitFor(() => expect(heard).toEqual(['broke']), PATIENTLY);
    await echoes('moved');
    expect([first.ends.length, second.ends.length]).toEqual([2, 2]);
    await beside.close();
    await vi.waitFor(() => expect(heard).toEqual(['broke', 'moved', 'broke']), PATIENTLY);
    expect(clock.pending).toBe(0);
  });

  it('makes the main connection leave a server that keeps refusing the bus', async () => {
    const [first, second] = [await startProxy(nats.url), await startProxy(nats.url)];
    const { beside, heard, echoes } = await node(first.url, second.url);
    first.next = 'is refused';
    first.ends[1]?.destroy();
    await vi.waitFor(() => expect(heard).toEqual(['broke']), PATIENTLY);
    await echoes('moved');
    expect(beside.getServer()).toBe(second.url);
  });
});
