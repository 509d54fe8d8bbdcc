import { randomBytes } from 'node:crypto';
import { on, once, type EventEmitter } from 'node:events';
import rhea, { type Connection, type ConnectionOptions, type EventContext } from 'rhea';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { BodyBudget } from '../../../src/base/body-budget.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { serveConnection } from '../../../src/transport/amqp10/connection.ts';
import { acceptWebSocket, replyUpgradeRequired } from '../../../src/transport/web-socket/acceptor.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../src/transport/http1/limits.ts';
import { HttpListener } from '../../support/harness/listeners.ts';
import { TcpListener } from '../../../src/transport/net/tcp-listener.ts';
import { QueueDialects } from '../../support/amqp10/queue-dialect.ts';
import { WebSocketStream } from '../../../src/transport/web-socket/stream.ts';

const host = '127.0.0.1';
const clock = new SystemClock();
const context = { clock, log: silentLog, bodies: new BodyBudget(2 ** 24, clock) };
const dialects = new QueueDialects();
const serve = (stream: Parameters<typeof serveConnection>[0]) =>
  serveConnection(stream, context, () => dialects.create(), { messageBytesMax: 2 ** 22 });
const tcp = new TcpListener({ ...context, host, port: 0, connectionsMax: 0, accept: serve });
const http = new HttpListener({
  ...context,
  host,
  port: 0,
  limits: DEFAULT_HTTP_LIMITS,
  handle: (exchange) => {
    const rules = { ...context, subprotocols: ['amqp', 'AMQPWSB10'], messageBytesMax: 2 ** 24 };
    if (
      !acceptWebSocket(exchange, rules, (webSocket) => serve(new WebSocketStream(webSocket, exchange.socket)))
    )
      replyUpgradeRequired(exchange, '');
  },
  refuseOversize: (exchange) => exchange.reply(413, [], ''),
});
const ports = { tcp: 0, http: 0 };

beforeAll(async () => {
  ports.tcp = await tcp.start();
  ports.http = await http.start();
});

afterAll(async () => {
  await Promise.all([tcp.stop(), http.stop()]);
  context.bodies.stop();
});

function connect(options: Partial<ConnectionOptions> = {}): Connection {
  const all = { host, port: ports.tcp, reconnect: false, ...options } as ConnectionOptions;
  return rhea
    .create_container()
    .connect(all)
    .on('disconnected', () => undefined);
}

async function event(emitter: EventEmitter, name: string): Promise<EventContext> {
  return (await once(emitter, name))[0];
}

function overWebSocket(subprotocol: string): Partial<ConnectionOptions> {
  const details = () => rhea.websocket_connect(WebSocket)(`ws://${host}:${ports.http}/`, [subprotocol], {})();
  return { connection_details: details, username: 'anonymous' };
}

describe('the AMQP 1.0 transport with rhea', () => {
  it.each<[string, Partial<ConnectionOptions>]>([
    ['without SASL', {}],
    ['with PLAIN and small frames', { username: 'u', password: 'secret', max_frame_size: 512 }],
    ['over a WebSocket', overWebSocket('AMQPWSB10')],
  ])('carries a large message %s, and closes cleanly', async (address, options) => {
    const connection = connect(options);
    const sender = connection.open_sender(address);
    await once(sender, 'sendable');
    expect(connection.properties).toEqual({ product: 'test' });
    const body = randomBytes(700_000);
    sender.send({ body, subject: 's' });
    await once(sender, 'accepted');
    const { message } = await event(connection.open_receiver(address), 'message');
    expect([body.equals(message?.body), message?.subject]).toEqual([true, 's']);
    connection.close();
    expect((await event(connection, 'connection_close')).error).toBeUndefined();
  });

  it('keeps the order of more messages than any window holds', async () => {
    const connection = connect();
    const sender = connection.open_sender('many');
    let sent = 0;
    sender.on('sendable', () => {
      while (sent < 2500 && sender.sendable()) sender.send({ body: sent++ });
    });
    const bodies: unknown[] = [];
    for await (const [{ message }] of on(connection.open_receiver('many'), 'message'))
      if (bodies.push(message.body) === 2500) break;
    expect(bodies).toEqual([...bodies.keys()]);
  });

  it('redelivers a released message, settles second, and drains', async () => {
    const connection = connect();
    const sender = connection.open_sender('second');
    await once(sender, 'sendable');
    sender.send({ body: 1 });
    const receiver = connection.open_receiver({
      source: 'second',
      autoaccept: false,
      rcv_settle_mode: 1,
      credit_window: 0,
    });
    receiver.add_credit(5);
    (await event(receiver, 'message')).delivery?.update(false, rhea.message.released().described());
    const { message, delivery } = await event(receiver, 'message');
    expect(message?.delivery_count).toBe(1);
    delivery?.update(false, rhea.message.accepted().described());
    while (delivery?.remote_settled !== true) await once(receiver, 'settled');
    receiver.drain_credit();
    await once(receiver, 'receiver_drained');
    expect(receiver.has_credit()).toBe(false);
  });

  it('refuses a link and goes on to answer requests', async () => {
    const connection = connect();
    const { sender } = await event(connection.open_sender('missing'), 'sender_error');
    expect(sender?.error).toMatchObject({ condition: 'amqp:not-found' });
    const replies = connection.open_receiver({ source: '$echo', target: 'me' });
    const requests = connection.open_sender('$echo');
    await once(requests, 'sendable');
    requests.send({ message_id: 'm', reply_to: 'me', body: { a: [1, 'b'] } });
    expect((await event(replies, 'message')).message).toMatchObject({
      correlation_id: 'm',
      body: { a: [1, 'b'] },
    });
  });

  it('refuses a wrong password', async () => {
    const { error } = await event(connect({ username: 'u', password: 'wrong' }), 'connection_error');
    expect(error).toMatchObject({ condition: 'amqp:unauthorized-access' });
  });

  it('answers a plain request for the WebSocket path with 426', async () => {
    expect((await fetch(`http://${host}:${ports.http}/`)).status).toBe(426);
  });
});
