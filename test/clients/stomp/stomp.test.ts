import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { Client } from '@stomp/stompjs';
import { connect } from 'amqplib';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { STOMP_LIMITS } from '../../../src/connectors/amqp/stomp/config.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { startServer, urlOf, useServer, type ServerOptions } from '../../support/broker/server.ts';
import { quietTurns } from '../../support/harness/turns.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { CLOSED, frame, RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

const server = useServer({
  connectors: ['amqp'],
  config: { connectors: { stomp: { enable: true }, amqp: { managementEnable: true, managementPort: 0 } } },
});

async function ownServer(stomp: object, options: ServerOptions = {}): Promise<RunningBroker> {
  const config = { connectors: { stomp: { enable: true, ...stomp } } };
  const own = await startServer({ connectors: ['amqp'], alone: true, config, ...options });
  onTestFinished(() => own.stop(0));
  return own;
}

async function login(headers: readonly string[] = ['accept-version:1.2'], to = server()): Promise<RawStomp> {
  const client = await RawStomp.open(to.address('stomp').port);
  onTestFinished(() => void client.socket.destroy());
  client.send('CONNECT', headers);
  expect((await client.next()).command).toBe('CONNECTED');
  return client;
}

/** Subscribes and returns the first `count` messages. They may arrive before the receipt, so none is asked for. */
async function take(client: RawStomp, headers: readonly string[], count = 1) {
  client.send('SUBSCRIBE', headers);
  const frames = [];
  while (frames.length < count) frames.push(await client.next());
  return frames;
}

async function amqpChannel() {
  const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
  onTestFinished(() => connection.close());
  return connection.createConfirmChannel();
}

const depthOf = (queue: string, of = server()) => {
  const stats = of.broker.queueStats(channelName(`amqp.default.${queue}`));
  return stats && [stats.ready, stats.inFlight];
};
const management = async (path: string) => {
  const headers = { authorization: `Basic ${btoa('guest:guest')}` };
  return (await fetch(`${urlOf(server(), 'amqp-management')}/api/${path}`, { headers })).json();
};

describe('STOMP and AMQP 0-9-1', () => {
  it('turn headers into properties', async () => {
    const headers = [
      'destination:/queue/out',
      'persistent:true',
      'priority:2',
      'amqp-message-id:m',
      'a:b\\cc',
    ];
    await (await login()).call('SEND', headers, 'hello');
    const message = await (await amqpChannel()).get('out');
    expect(message && message.properties).toMatchObject({ deliveryMode: 2, priority: 2, messageId: 'm' });
    expect(message && [message.content.toString(), message.properties.headers]).toEqual([
      'hello',
      { a: 'b:c' },
    ]);
  });

  it('turn properties into headers, of which none can forge the frame', async () => {
    const channel = await amqpChannel();
    await channel.assertQueue('in');
    const forged = { destination: '/x', ack: 'x', 'content-length': '1', lines: 'a\n\nb\0' };
    const headers = { small: 7, half: 0.5, flag: true, table: { a: 1 }, ...forged };
    channel.sendToQueue('in', Buffer.from([0, 255, 0]), { headers, replyTo: 'back' });
    const [message] = await take(await login(), ['destination:/amq/queue/in', 'id:s']);
    expect(message?.body).toEqual(Buffer.from([0, 255, 0]));
    expect(message?.headers).toEqual({
      ...{
        subscription: 's',
        'message-id': expect.any(String),
        redelivered: 'false',
        destination: '/queue/in',
      },
      ...{ small: '7', half: '0.5', flag: 'true', lines: 'a\\n\\nb\uFFFD' },
      ...{ 'reply-to': '/reply-queue/back', 'content-length': '3' },
    });
  });

  it('share a virtual host, and the list of connections', async () => {
    await (await login(['accept-version:1.1', 'host:shop'])).call('SEND', ['destination:/queue/jobs'], 'x');
    expect(await management('queues/shop')).toMatchObject([{ name: 'jobs', durable: true }]);
    expect(await management('connections')).toContainEqual(
      expect.objectContaining({ vhost: 'shop', protocol: 'STOMP 1.1' }),
    );
  });
});

describe('a sender', () => {
  it('loses nothing when it writes everything at once and closes its side', async () => {
    // A node that forwards a connection does not pass on answers after the client has closed its side.
    const own = await ownServer({});
    const client = await RawStomp.open(own.address('stomp').port);
    const sends = Array.from({ length: 500 }, (_, n) =>
      frame('SEND', [`destination:/queue/burst${n % 2}`], 'x'.repeat(300)),
    );
    const last = frame('SEND', ['destination:/queue/burst0', 'receipt:last']);
    client.socket.end([frame('CONNECT'), ...sends, last].join(''));
    const answers = [await client.next(), await client.next(), await client.next()];
    expect(answers.map(({ command }) => command)).toEqual(['CONNECTED', 'RECEIPT', 'closed']);
    await expect
      .poll(() => [depthOf('burst0', own), depthOf('burst1', own)])
      .toEqual([
        [251, 0],
        [250, 0],
      ]);
  });

  it('gets the receipts of earlier sends before the error that closes its connection', async () => {
    const client = await login();
    const good = frame('SEND', ['destination:/queue/before', 'receipt:1', 'persistent:true']);
    client.socket.write(good + frame('SEND', ['destination:/exchange/missing', 'receipt:2']) + good);
    expect([await client.next(), await client.next(), await client.next()]).toMatchObject([
      { command: 'RECEIPT', headers: { 'receipt-id': '1' } },
      { command: 'ERROR', headers: { 'receipt-id': '2', message: 'not_found' } },
      CLOSED,
    ]);
    await expect.poll(() => depthOf('before')).toEqual([1, 0]);
  });

  it('gets an error instead of a receipt when the queue is full', async () => {
    const full = { 'x-max-length': 1, 'x-overflow': 'reject-publish' };
    await (await amqpChannel()).assertQueue('full', { arguments: full });
    const client = await login();
    expect((await client.call('SEND', ['destination:/amq/queue/full'])).command).toBe('RECEIPT');
    expect((await client.call('SEND', ['destination:/amq/queue/full'])).headers['message']).toBe(
      'resource_error',
    );
  });

  it('is told of an injected error also when it asks for no receipt', async () => {
    const config = { testApi: { enable: true }, connectors: { stomp: { enable: true } } };
    const own = await ownServer({}, { config });
    const client = await login([], own);
    await client.call('SEND', ['destination:/queue/faulty']);
    await new AdminApi(own).call('POST', 'test/faults', {
      channel: 'amqp.default.faulty',
      operation: 'send',
      kind: 'error',
    });
    client.send('SEND', ['destination:/queue/faulty']);
    client.send('DISCONNECT', ['receipt:r']);
    expect((await client.next()).headers['message']).toBe('resource_error');
    expect([await client.next(), depthOf('faulty', own)]).toEqual([CLOSED, [1, 0]]);
  });

  it('waits for its receipts while the disk is low, and then gets them in order', async () => {
    const journal = new MemoryJournal();
    const own = await ownServer({}, { journal });
    const client = await login([], own);
    await client.call('SEND', ['destination:/queue/low', 'persistent:true']);
    journal.faults.lowSpace = true;
    const sendWith = (id: string) =>
      client.send('SEND', ['destination:/queue/low', 'persistent:true', `receipt:${id}`]);
    sendWith('1');
    await expect.poll(() => client.frames.length + own.broker.resourceAlarms().length).toBe(1);
    sendWith('2');
    client.send('DISCONNECT', ['receipt:3']);
    expect([client.frames, depthOf('low', own)]).toEqual([[], [1, 0]]);
    journal.faults.lowSpace = false;
    for (const id of ['1', '2', '3']) expect((await client.next()).headers).toEqual({ 'receipt-id': id });
    expect(depthOf('low', own)).toEqual([3, 0]);
  });

  it.each(['half-closes', 'sends a bad frame', 'is stopped'])(
    'gets no receipt for a send that is discarded because it %s while the disk is low',
    async (ending) => {
      const journal = new MemoryJournal();
      const own = await ownServer({}, { journal });
      const client = await login([], own);
      await client.call('SEND', ['destination:/queue/left', 'persistent:true']);
      journal.faults.lowSpace = true;
      const last = frame(ending === 'sends a bad frame' ? 'NONSENSE' : 'DISCONNECT', ['receipt:2']);
      client.socket.write(frame('SEND', ['destination:/queue/left', 'persistent:true', 'receipt:1']) + last);
      if (ending === 'half-closes') client.socket.end();
      await quietTurns(20);
      await own.stop(0);
      await expect.poll(() => client.isClosed).toBe(true);
      expect(client.frames.filter(({ command }) => command === 'RECEIPT')).toEqual([]);
    },
  );

  it('declares its queue again after someone has deleted it', async () => {
    const client = await login();
    await client.call('SEND', ['destination:/queue/again']);
    await (await amqpChannel()).deleteQueue('again');
    await client.call('SEND', ['destination:/queue/again']);
    await expect.poll(() => depthOf('again')).toEqual([1, 0]);
  });

  it.each([
    [['priority:high'], "'priority' must be a whole number"],
    [['priority:256'], 'between 0 and 255'],
    [['x-message-ttl:soon'], "'x-message-ttl' must be a whole number"],
    [[`correlation-id:${'é'.repeat(128)}`], 'at most 255 bytes'],
    [[`${'n'.repeat(256)}:v`], 'at most 255 bytes'],
    [['content-length:-1'], 'not a number of bytes'],
    [[`big:${'x'.repeat(STOMP_LIMITS.headBytes)}`], 'at most 65536 bytes'],
    [Array.from({ length: STOMP_LIMITS.headers }, (_, n) => `h${n}:`), 'at most 1000 headers'],
  ])('is told which header is wrong (%#)', async (headers, reason) => {
    const client = await login();
    expect((await client.call('SEND', ['destination:/queue/wrong', ...headers])).body.toString()).toContain(
      reason,
    );
    expect(await client.next()).toBe(CLOSED);
  });

  it('of version 1.0 has no escapes', async () => {
    const client = await login([]);
    await client.call('SEND', ['destination:/queue/old', 'path:C:\\temp']);
    expect((await take(client, ['destination:/queue/old']))[0]?.headers['path']).toBe('C:\\temp');
  });
});

describe('a subscriber', () => {
  async function holding(...queues: readonly string[]) {
    const client = await login();
    const ids: string[] = [];
    for (const queue of queues) {
      await client.call('SEND', [`destination:/queue/${queue}`], queue);
      const [message] = await take(client, [`destination:/queue/${queue}`, `id:${queue}`, 'ack:client']);
      ids.push(`id:${message?.headers['ack'] ?? ''}`);
    }
    return { client, ids };
  }

  it("does not acknowledge another subscription's messages with a cumulative ACK", async () => {
    const { client, ids } = await holding('first', 'second');
    await client.call('ACK', [ids[1]!]);
    await expect
      .poll(() => [depthOf('first'), depthOf('second')])
      .toEqual([
        [0, 1],
        [0, 0],
      ]);
  });

  it('requeues its messages when it unsubscribes', async () => {
    const { client } = await holding('left');
    await client.call('UNSUBSCRIBE', ['id:left']);
    await expect.poll(() => depthOf('left')).toEqual([1, 0]);
  });

  it.each(['classic', 'quorum'])(
    'leaves its messages first in line for the next single active consumer of a %s queue',
    async (type) => {
      const queue = `in-turns-${type}`;
      const bodies = ['a', 'b', 'c', 'd'];
      const channel = await amqpChannel();
      await channel.assertQueue(queue, {
        arguments: { 'x-queue-type': type, 'x-single-active-consumer': true },
      });
      for (const body of bodies) channel.sendToQueue(queue, Buffer.from(body));
      await channel.waitForConfirms();
      const client = await login();
      await take(client, [`destination:/amq/queue/${queue}`, 'id:a', 'ack:client', 'prefetch-count:2'], 2);
      const got: string[] = [];
      await channel.consume(queue, (message) => got.push(String(message?.content)));
      await client.call('UNSUBSCRIBE', ['id:a']);
      await expect.poll(() => got).toEqual(bodies);
    },
  );

  it('cannot settle a message with an id from an earlier connection', async () => {
    const earlier = await holding('stale');
    await earlier.client.call('ACK', [earlier.ids[0]!]);
    await earlier.client.call('DISCONNECT');
    const { client } = await holding('stale');
    expect((await client.call('ACK', [earlier.ids[0]!])).headers['message']).toBe('Subscription not found');
    await expect.poll(() => depthOf('stale')).toEqual([0, 1]);
  });

  it('commits an acknowledgement and a send together or not at all', async () => {
    const refusing = { 'x-max-length': 0, 'x-overflow': 'reject-publish' };
    await (await amqpChannel()).assertQueue('refusing', { arguments: refusing });
    const { client, ids } = await holding('source');
    await client.call('BEGIN', ['transaction:t']);
    await client.call('ACK', [ids[0]!, 'transaction:t']);
    for (const to of ['/queue/sink', '/amq/queue/refusing', '/amq/queue/refusing'])
      client.send('SEND', [`destination:${to}`, 'transaction:t']);
    expect((await client.call('COMMIT', ['transaction:t'])).command).toBe('ERROR');
    await expect
      .poll(() => [depthOf('source'), depthOf('sink')])
      .toEqual([
        [1, 0],
        [0, 0],
      ]);
  });

  it('can acknowledge a message after an aborted attempt', async () => {
    const { client, ids } = await holding('retried');
    await client.call('BEGIN', ['transaction:t']);
    await client.call('ACK', [ids[0]!, 'transaction:t']);
    await client.call('ABORT', ['transaction:t']);
    expect((await client.call('ACK', [ids[0]!])).command).toBe('RECEIPT');
    await expect.poll(() => depthOf('retried')).toEqual([0, 0]);
  });

  it('leaves no queue behind, whether it fails or its connection breaks', async () => {
    const vhost = ['accept-version:1.2', 'host:tidy'];
    await (
      await login(vhost)
    ).call('SUBSCRIBE', [
      'destination:/exchange/missing',
      'id:s',
      'x-queue-name:n',
      'durable:true',
      'exclusive:false',
    ]);
    const client = await login(vhost);
    await client.call('SUBSCRIBE', ['destination:/topic/a', 'id:s']);
    await client.call('SEND', ['destination:/topic/b', 'reply-to:/temp-queue/t']);
    expect(await management('queues/tidy')).toHaveLength(2);
    client.socket.destroy();
    await expect.poll(() => management('queues/tidy')).toEqual([]);
  });

  it('gets a backlog that is larger than the socket holds', async () => {
    const client = await login();
    const body = 'x'.repeat(200_000);
    for (let n = 0; n < 30; n++) await client.call('SEND', ['destination:/queue/large'], body);
    const frames = await take(client, ['destination:/queue/large', 'id:s'], 30);
    expect(frames.map((one) => one.body.length)).toEqual(new Array(30).fill(body.length));
  });
});

describe('a connection', () => {
  it('may open a limited number of transactions', async () => {
    const client = await login();
    for (let n = 0; n < STOMP_LIMITS.transactions; n++) client.send('BEGIN', [`transaction:${n}`]);
    expect((await client.call('BEGIN', ['transaction:x'])).body.toString()).toContain(
      'at most 1000 transactions',
    );
  });

  it('gets heartbeats, and is closed when its own stop or it does not log in', async () => {
    const clock = new ManualClock();
    const own = await ownServer({}, { clock });
    const silent = await RawStomp.open(own.address('stomp').port);
    const listening = await login(['heart-beat:0,2000'], own);
    const promising = await login(['heart-beat:2000,0'], own);
    const heartbeat = once(listening.socket, 'data');
    clock.advance(3000);
    expect(String((await heartbeat)[0])).toMatch(/^\n+$/);
    expect((await promising.call('BEGIN', ['transaction:t'])).command).toBe('RECEIPT');
    clock.advance(7000);
    expect([await promising.next(), await silent.next()]).toEqual([CLOSED, CLOSED]);
    expect((await listening.call('DISCONNECT')).command).toBe('RECEIPT');
  });

  it('uses the configured defaults, and is told when the broker stops', async () => {
    const own = await ownServer({ defaultVhost: 'web', topicExchange: 'amq.direct' });
    const client = await login([], own);
    await client.call('SUBSCRIBE', ['destination:/topic/k', 'x-queue-name:q']);
    expect(own.broker.queueStats(channelName('amqp.web.q'))).toBeDefined();
    client.send('SEND', ['destination:/exchange/amq.direct/k']);
    expect((await client.next()).headers['destination']).toBe('/topic/k');
    const stopped = own.stop();
    expect((await client.next()).headers['message']).toBe('connection_forced');
    await stopped;
  });

  it('cannot be made to a port that was set and is taken, because the broker does not start', async () => {
    const taken = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void taken.close());
    await once(taken, 'listening');
    await expect(ownServer({ port: (taken.address() as AddressInfo).port })).rejects.toThrow(
      'CONNECTORS_STOMP_PORT',
    );
  });

  it('never causes an internal error, whatever frames it sends', async () => {
    const headers = fc.subarray([
      ...[
        'destination:/queue/f',
        'destination:/topic/f',
        'destination:/exchange/amq.direct',
        'destination:f',
      ],
      ...[
        'id:a',
        'id:b',
        'ack:client',
        'transaction:t',
        'durable:true',
        'exclusive:true',
        'prefetch-count:1',
      ],
      ...[
        'reply-to:/temp-queue/t',
        'x-queue-name:g',
        'x-queue-type:stream',
        'x-stream-offset:first',
        'receipt:r',
      ],
    ]);
    const commands = fc.constantFrom(
      'SEND',
      'SEND',
      'SUBSCRIBE',
      'UNSUBSCRIBE',
      'ACK',
      'BEGIN',
      'COMMIT',
      'ABORT',
      'CONNECT',
    );
    const property = fc.property(fc.array(fc.tuple(commands, headers)), async (frames) => {
      const client = await login(['accept-version:1.2', 'host:fuzz']);
      client.socket.end(frames.map(([command, lines]) => frame(command, lines)).join(''));
      for (let got = await client.next(); got !== CLOSED; got = await client.next())
        expect(got.headers['message']).not.toBe('internal_error');
    });
    await fc.assert(property, { seed: 1, numRuns: 60 });
  });
});

describe('a WebSocket', () => {
  const url = (): string => `ws://127.0.0.1:${server().address('stomp-websocket').port}/ws`;

  it('serves stompjs', async () => {
    const client = new Client();
    client.webSocketFactory = () => new WebSocket(url(), ['v10.stomp', 'v12.stomp']);
    onTestFinished(() => client.deactivate());
    const received = new Promise<Uint8Array>((resolve) => {
      client.onConnect = () => {
        client.subscribe('/topic/ws', (message) => resolve(message.binaryBody));
        client.publish({ destination: '/topic/ws', binaryBody: new Uint8Array([0, 255]) });
      };
    });
    client.activate();
    expect([...(await received)]).toEqual([0, 255]);
    expect((client.webSocket as WebSocket).protocol).toBe('v12.stomp');
  });

  it('gets each frame as one text message', async () => {
    const socket = new WebSocket(url());
    onTestFinished(() => socket.terminate());
    const seen: string[] = [];
    socket.on('message', (data: Buffer, isBinary) => seen.push(`${String(isBinary)} ${data.toString()}`));
    await once(socket, 'open');
    const begins = ['a', 'b', 'c'].map((id) => frame('BEGIN', [`transaction:${id}`, `receipt:${id}`]));
    socket.send([frame('CONNECT'), ...begins, frame('DISCONNECT')].join(''));
    await once(socket, 'close');
    expect(seen.slice(1)).toEqual(['a', 'b', 'c'].map((id) => `false RECEIPT\nreceipt-id:${id}\n\n\0\n`));
  });

  it('loses nothing when its client sends and closes at once', async () => {
    const socket = new WebSocket(url());
    await once(socket, 'open');
    socket.send(frame('CONNECT'));
    for (let n = 0; n < 200; n++)
      socket.send(frame('SEND', [`destination:/queue/hasty${n % 2}`], 'x'.repeat(1000)));
    socket.close();
    await expect
      .poll(() => [depthOf('hasty0'), depthOf('hasty1')])
      .toEqual([
        [100, 0],
        [100, 0],
      ]);
  });
});

it.each([
  ['SEND', 'destination:/nowhere/x'],
  ['ACK', 'id:unknown'],
])('fails a COMMIT after a refused %s', async (command, header) => {
  const client = await login();
  await client.call('BEGIN', ['transaction:t']);
  client.send('SEND', ['destination:/queue/partial', 'transaction:t'], 'x');
  expect((await client.call(command, [header, 'transaction:t'])).command).toBe('ERROR');
  expect(String((await client.call('COMMIT', ['transaction:t'])).body)).toContain('rolled back');
  expect(depthOf('partial')).toEqual([0, 0]);
});
