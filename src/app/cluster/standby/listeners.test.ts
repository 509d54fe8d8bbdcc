import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { ForwardedConnections } from '../../../cluster/connections.ts';
import type { Coordinator } from '../../../cluster/contract.ts';
import type { FollowerPhase } from '../../../cluster/partitions/controller-election.ts';
import { ForwardedSocket } from '../../../transport/net/forwarded-socket.ts';
import { MemoryBus } from '../../../../test/support/cluster/memory-bus.ts';
import { configFrom } from '../../read-config.ts';
import { StandbyListeners } from './listeners.ts';
import { STANDBY_LIMITS, type Admit } from './options.ts';

/** A standby, and a second node that may be the leader. */
class Standby {
  readonly clock = new ManualClock();
  readonly ownConnectors = Promise.withResolvers<Admit>();
  leader: string | undefined;
  phase: FollowerPhase = 'standby';
  readonly #listeners: StandbyListeners;
  readonly #leader: ForwardedConnections;
  #ports: ReadonlyMap<string, number> = new Map();
  /** Keeps the clock moving while a test waits for real sockets. */
  readonly #moving = setInterval(() => this.clock.advance(50), 5);

  constructor() {
    const net = new Map<string, MemoryBus>();
    const connections = (id: string): ForwardedConnections => {
      const leaderOf = (): Promise<{ id: string } | undefined> =>
        Promise.resolve(this.leader === undefined ? undefined : { id: this.leader });
      const coordinator = { self: { id }, leaderOf } as unknown as Coordinator;
      const bus = new MemoryBus({ id }, net);
      return new ForwardedConnections({
        coordinator,
        bus,
        leadershipName: 'all',
        clock: this.clock,
        log: silentLog,
      });
    };
    this.#leader = connections('other');
    this.#listeners = new StandbyListeners({
      config: configFrom({
        host: '127.0.0.1',
        api: { port: 0 },
        grpc: { enable: true, port: 0 },
        rest: { enable: true, port: 0 },
        connectors: {
          aws: { enable: true, port: 0 },
          gcp: { enable: true },
          pubSub: { port: 0 },
          amqp: { enable: true, port: 0 },
        },
      }),
      tls: undefined,
      connections: connections('self'),
      ownConnectors: this.ownConnectors.promise,
      status: () => ({
        node: 'self',
        members: [{ id: 'self', host: 'h', role: 'standby', epoch: 0, lag: 3 }],
        health: { canLoseHost: 'unknown', reasons: [], servers: [] },
      }),
      hasLeader: () => Promise.resolve(this.leader !== undefined),
      phase: () => this.phase,
      version: '1.2.3',
      clock: this.clock,
      log: silentLog,
    });
  }

  async start(): Promise<void> {
    const bound = await this.#listeners.start();
    this.#ports = new Map(bound.map(({ name, port }) => [name, port]));
  }

  /** Makes the other node the leader, which handles each connection with `serve`. */
  serve(serve: (socket: ForwardedSocket, listener: string) => void): () => void {
    this.leader = 'other';
    return this.#leader.serve(
      (head, stream) =>
        new Promise((resolve) => {
          const socket = new ForwardedSocket(stream, head);
          socket.on('error', () => undefined);
          socket.once('close', resolve);
          serve(socket, head.listener);
        }),
    );
  }

  port(listener: string): number {
    return this.#ports.get(listener) ?? 0;
  }

  url(listener: string, path = '/'): string {
    return `http://127.0.0.1:${this.port(listener)}${path}`;
  }

  async dial(listener: string): Promise<Socket> {
    const socket = connect(this.port(listener), '127.0.0.1');
    socket.on('error', () => undefined);
    await once(socket, 'connect');
    return socket;
  }

  drain(): Promise<void> {
    return this.#listeners.drain(3_600_000);
  }

  unbind(): Promise<void> {
    return this.#listeners.unbind();
  }

  async stop(): Promise<void> {
    clearInterval(this.#moving);
    await this.#listeners.stop();
  }
}

let standby: Standby;
async function start(): Promise<Standby> {
  standby = new Standby();
  await standby.start();
  return standby;
}
afterEach(() => standby.stop());

/** Reads everything until the socket ends. */
async function rest(socket: Socket): Promise<string> {
  let text = '';
  for await (const chunk of socket) text += String(chunk);
  return text;
}

describe('a standby', () => {
  it("forwards the connections of every listener, with the listener's name", async () => {
    await start();
    standby.serve((socket, listener) => {
      socket.write(`${listener} `);
      socket.pipe(socket);
    });
    for (const listener of ['aws', 'gcp', 'amqp', 'native-grpc', 'native-rest']) {
      const socket = await standby.dial(listener);
      socket.end('hello');
      expect(await rest(socket)).toBe(`${listener} hello`);
    }
  });

  it('drains while its leader stops too, and passes on what that leader still sends', async () => {
    await start();
    const served = Promise.withResolvers<ForwardedSocket>();
    const refuseForwarded = standby.serve((socket) => served.resolve(socket.resume()));
    const client = await standby.dial('amqp');
    client.write('hello');
    const forwarded = await served.promise;
    refuseForwarded();
    const drained = standby.drain();
    forwarded.end('goodbye');
    expect(await Promise.all([rest(client), drained])).toEqual(['goodbye', undefined]);
  });

  it('drains at once if its leader has gone', async () => {
    await start();
    const served = Promise.withResolvers<ForwardedSocket>();
    standby.serve((socket) => served.resolve(socket));
    await standby.dial('amqp');
    await served.promise;
    standby.leader = undefined;
    standby.clock.advance(1000);
    await expect(standby.drain()).resolves.toBeUndefined();
  });

  it('forwards the last bytes of a client that disconnects at once', async () => {
    await start();
    const heard = new Promise<string>((resolve) => {
      standby.serve((socket) => {
        let text = '';
        socket.on('data', (chunk: Buffer) => (text += chunk.toString()));
        socket.on('end', () => resolve(text));
      });
    });
    const socket = await standby.dial('amqp');
    socket.end('x'.repeat(300_000));
    expect((await heard).length).toBe(300_000);
  });

  it('disconnects its clients when the leader is gone', async () => {
    await start();
    const served = new Promise<ForwardedSocket>((resolve) => standby.serve(resolve));
    const socket = await standby.dial('amqp');
    const closed = once(socket, 'close');
    socket.resume();
    (await served).destroy();
    await closed;
  });

  it('tells the leader when a client disconnects', async () => {
    await start();
    const closed = new Promise<void>((resolve) => {
      standby.serve((socket) => {
        socket.resume();
        socket.once('close', resolve);
      });
    });
    (await standby.dial('amqp')).resetAndDestroy();
    await closed;
  });

  it('holds clients for a limited time while there is no leader', async () => {
    await start();
    const socket = await standby.dial('amqp');
    socket.write('early');
    await new Promise((resolve) => standby.clock.after(STANDBY_LIMITS.holdMs / 2, () => resolve(undefined)));
    standby.serve((far) => far.pipe(far));
    const [chunk] = (await once(socket, 'data')) as [Buffer];
    expect(chunk.toString()).toBe('early');
    socket.destroy();
  });

  it('passes waiting clients to its own connectors and releases its ports when it becomes the leader', async () => {
    await start();
    const socket = await standby.dial('aws');
    socket.write('early');
    await standby.unbind();
    await expect(standby.dial('aws')).rejects.toThrow('ECONNREFUSED');
    standby.leader = 'self';
    standby.ownConnectors.resolve((listener, own) => {
      own.write(`${listener} `);
      own.pipe(own);
    });
    let text = '';
    for await (const chunk of socket) {
      text += String(chunk);
      if (text.endsWith('early')) break;
    }
    expect(text).toBe('aws early');
  });

  it('leaves a waiting client paused if its own connector pauses it to load its code', async () => {
    await start();
    const socket = await standby.dial('aws');
    standby.leader = 'self';
    const taken = Promise.withResolvers<Socket>();
    standby.ownConnectors.resolve((_listener, own) => taken.resolve(own.pause()));
    expect((await taken.promise).isPaused()).toBe(true);
    socket.destroy();
  });
});

describe('while this node is the leader and cannot serve yet', () => {
  it('clients wait no longer than they would for another leader', async () => {
    await start();
    standby.leader = 'self';
    expect((await fetch(standby.url('aws'), { method: 'POST', body: 'Action=ListQueues' })).status).toBe(503);
    const socket = await standby.dial('amqp');
    expect(await rest(socket)).toBe('');
  });
});

describe('while there is no leader', () => {
  it('AWS clients get 503 in their own protocol', async () => {
    await start();
    const json = await fetch(standby.url('aws'), {
      method: 'POST',
      headers: { 'content-type': 'application/x-amz-json-1.0' },
      body: '{}',
    });
    expect(json.status).toBe(503);
    expect(await json.json()).toMatchObject({ __type: 'com.amazonaws.sqs#ServiceUnavailable' });
    const query = await fetch(standby.url('aws'), { method: 'POST', body: 'Action=ListQueues' });
    expect(query.status).toBe(503);
    expect(await query.text()).toContain('<Code>ServiceUnavailable</Code>');
  });

  it('gRPC clients get UNAVAILABLE, and REST ones 503', async () => {
    await start();
    for (const listener of ['gcp', 'native-grpc']) {
      const session = connectHttp2(standby.url(listener));
      const stream = session.request({ ':method': 'POST', ':path': '/x/Y' });
      const [headers] = (await once(stream, 'response')) as [Record<string, string>];
      expect(headers['grpc-status']).toBe('14');
      session.close();
    }
    for (const listener of ['gcp', 'native-rest']) {
      const answer = await fetch(standby.url(listener));
      expect([answer.status, answer.headers.get('retry-after')]).toEqual([503, '1']);
    }
  });

  it('AMQP connections are closed', async () => {
    await start();
    const socket = await standby.dial('amqp');
    socket.write('AMQP\0\0\x09\x01');
    expect(await rest(socket)).toBe('');
  });
});

describe('the API of a standby', () => {
  it('refuses foreign web pages and serves those on localhost', async () => {
    await start();
    const ask = (origin: string) => fetch(standby.url('api', '/api/v1/cluster'), { headers: { origin } });
    expect((await ask('https://foreign.example')).status).toBe(403);
    const { status, headers } = await ask('http://localhost:3000');
    expect([status, headers.get('access-control-allow-origin')]).toEqual([200, 'http://localhost:3000']);
  });

  it('answers requests about its own state', async () => {
    await start();
    const health = await fetch(standby.url('api', '/health'));
    expect([health.status, await health.json()]).toEqual([200, { status: 'healthy', version: '1.2.3' }]);
    const status = await (await fetch(standby.url('api', '/api/v1/cluster'))).json();
    expect(status).toMatchObject({ node: 'self' });
    const metrics = await (await fetch(standby.url('api', '/metrics'))).text();
    expect(metrics).toContain('polymq_forwarded_connections_total 0');
    expect(metrics).toContain('# TYPE polymq_io_thread_connections gauge');
    expect(metrics).toContain('polymq_cluster_lag_messages{member="self",host="h"} 3');
  });

  it.each(['/ready', '/ready/consumers'])(
    'answers %s with 200 only while there is a leader',
    async (path) => {
      await start();
      expect((await fetch(standby.url('api', path))).status).toBe(503);
      standby.leader = 'other';
      expect((await fetch(standby.url('api', path))).status).toBe(200);
    },
  );

  it.each(['loading', 'draining'] as const)('is not ready while it is %s', async (phase) => {
    await start();
    standby.leader = 'other';
    standby.phase = phase;
    for (const path of ['/ready', '/ready/consumers']) {
      const answer = await fetch(standby.url('api', path));
      expect([answer.status, await answer.json()]).toMatchObject([503, { phase }]);
    }
  });

  it('forwards every other request to the leader', async () => {
    await start();
    const { createServer } = await import('node:http');
    const server = createServer((request, response) => {
      response.writeHead(201, {
        'x-seen': `${request.method} ${request.url} ${String(request.headers['x-a'])}`,
      });
      request.pipe(response);
    });
    standby.serve((socket, listener) => {
      expect(listener).toBe('api');
      server.emit('connection', socket);
    });
    for (const body of ['small', 'y'.repeat(500_000)]) {
      const answer = await fetch(standby.url('api', '/api/v1/x?y=z'), {
        method: 'PUT',
        headers: { 'x-a': 'b' },
        body,
      });
      expect([answer.status, answer.headers.get('x-seen')]).toEqual([201, 'PUT /api/v1/x?y=z b']);
      expect(await answer.text()).toBe(body);
    }
  });

  it('forwards nothing for a client that disconnected while waiting for a leader', async () => {
    await start();
    const client = await standby.dial('api');
    client.write('GET /api/v1/queues HTTP/1.1\r\nhost: a\r\n\r\n');
    await new Promise((resolve) => standby.clock.after(STANDBY_LIMITS.holdMs / 4, () => resolve(undefined)));
    client.destroy();
    await new Promise((resolve) => standby.clock.after(STANDBY_LIMITS.holdMs / 4, () => resolve(undefined)));
    await new Promise<void>((resolve) => {
      standby.serve((socket) => {
        socket.resume();
        socket.once('close', resolve);
      });
    });
  });

  it('answers 503 when there is no leader to forward to', async () => {
    await start();
    expect((await fetch(standby.url('api', '/api/v1/queues'))).status).toBe(503);
  });
});
