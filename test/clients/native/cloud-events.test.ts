import { CloudEvent, HTTP, type Message } from 'cloudevents';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { Identity } from '../../../src/connectors/kit/access/identity.ts';
import { readEvent } from '../../../src/connectors/native/cloud-events/read-event.ts';
import { Refusal } from '../../../src/connectors/native/cloud-events/refusal.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import {
  startMemoryServer,
  startNativeServer,
  until,
  type MemoryServer,
  type NativeServer,
  type NativeServerOptions,
} from './native-server.ts';

let server: NativeServer;
beforeAll(async () => {
  server = await startNativeServer();
});
afterAll(() => server.stop());

const STRUCTURED = { 'content-type': 'application/cloudevents+json' };

async function ownServer(options: NativeServerOptions): Promise<MemoryServer> {
  const own = await startMemoryServer(options);
  onTestFinished(() => own.stop());
  return own;
}

async function post(path: string, message: Partial<Message> = {}, to = server) {
  const headers = (message.headers ?? {}) as Record<string, string>;
  const response = await fetch(to.restUrl + path, { method: 'POST', headers, body: message.body as string });
  const text = await response.text();
  return { status: response.status, text, ...JSON.parse(text) };
}

const eventFor = (subject: string, data: unknown, more: object = {}) =>
  new CloudEvent({ type: 'order.created', source: '/shop', subject, data, ...more });
const send = (path: string, subject: string, data: unknown, to = server) =>
  post(path, HTTP.structured(eventFor(subject, data)), to);
const receive = (channel: string, more = '') =>
  post(`/ce/queue/receive?client_id=c&channel=${channel}${more}`);

async function subscribe(path: string, headers: Record<string, string> = {}, to = server) {
  const response = await fetch(`${to.restUrl}/ce/subscribe/${path}`, { headers });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  const close = () => reader.cancel().catch(() => undefined);
  onTestFinished(close);
  let buffered = '';
  /** The next frame, or '' at the end of the stream. */
  const text = async (): Promise<string> => {
    while (!buffered.includes('\n\n')) {
      const { done, value } = await reader.read();
      if (done) return '';
      buffered += value;
    }
    const frame = buffered.slice(0, buffered.indexOf('\n\n'));
    buffered = buffered.slice(frame.length + 2);
    return frame;
  };
  const next = async () => {
    const fields = Object.fromEntries((await text()).split('\n').map((line) => line.split(/: (.*)/s, 2)));
    return { ...fields, data: JSON.parse(fields.data) };
  };
  return { response, text, next, close };
}

describe('an event', () => {
  it.each([
    ['"a b"', 'a b'],
    ['"say \\"hi\\" \\\\"', 'say "hi" \\'],
    ['"Zo%C3%AB %2541"', 'Zoë %41'],
    ['%22a%22', '"a"'],
    ['"a" and "b"', '"a" and "b"'],
    ['"open\\"', '"open\\"'],
  ])('has the header value %s as %s', (header, value) => {
    const headers = { 'ce-specversion': '"1.0"', 'ce-source': 's', 'ce-type': header };
    expect(readEvent(headers, Buffer.alloc(0)).attributes.get('type')).toBe(value);
  });

  it.each(['structured', 'binary'] as const)('in %s mode reaches a subscriber unchanged', async (mode) => {
    const stream = await subscribe(`events?client_id=c&channel=${mode}.*`);
    expect(stream.response.headers.get('content-type')).toBe('text/event-stream; charset=utf-8');
    const more = {
      region: 'eu',
      dataschema: 'https://example.com/order',
      datacontenttype: 'application/json',
    };
    const event = eventFor(`${mode}.orders`, { name: 'Zoë\n' }, more);
    const answer = await post('/ce/send/event', HTTP[mode](event));
    expect(answer).toMatchObject({ status: 202, is_error: false, data: { event_id: event.id, sent: true } });
    const frame = await stream.next();
    expect(frame).toEqual({ event: 'cloudevent', data: JSON.parse(event.toString()) });
    expect(HTTP.toEvent({ headers: STRUCTURED, body: JSON.stringify(frame.data) })).toMatchObject(more);
  });

  it('gets an id and a time, and needs no data or subject', async () => {
    const body = '{"specversion":"1.0","type":"t","source":"s","count":3}';
    expect((await post('/ce/queue/send?channel=bare', { headers: STRUCTURED, body })).status).toBe(202);
    expect((await receive('bare')).data.messages).toEqual([
      { ...JSON.parse(body), count: '3', id: expect.stringMatching(/^.{36}$/), time: expect.any(String) },
    ]);
  });

  it('keeps long numbers, and delivers data that is not JSON in base64', async () => {
    const body =
      '{"specversion":"1.0","data":{"n":\n12345678901234567891,"data":"},"},"type":"data","source":"s"}';
    await post('/ce/queue/send?channel=data', { headers: STRUCTURED, body });
    expect((await receive('data')).text).toContain('"data":{"n": 12345678901234567891,"data":"},"}');
    await post('/ce/queue/send', HTTP.structured(eventFor('data', '12', { datacontenttype: 'text/plain' })));
    await post('/ce/queue/send', HTTP.structured(eventFor('data', new Uint8Array([0, 255]))));
    const { messages } = (await receive('data', '&max_messages=2')).data;
    expect(messages).toMatchObject([{ data_base64: 'MTI=' }, { data_base64: 'AP8=' }]);
  });

  it('is a native message with ce_ tags, and a native message is a plain one', async () => {
    await send('/ce/queue/send', 'shared', { a: 1 });
    const request = { ClientID: 'c', Channel: 'shared', MaxNumberOfMessages: 1 };
    expect((await post('/queue/receive', { body: JSON.stringify(request) })).data.Messages).toMatchObject([
      { ClientID: '/shop', Body: btoa('{"a":1}'), Tags: { ce_type: 'order.created', ce_specversion: '1.0' } },
    ]);
    const stream = await subscribe('events?client_id=c&channel=shared');
    const native = { EventID: 'e', ClientID: 'c', Channel: 'shared', Body: btoa('hi'), Tags: { a: 'b' } };
    await post('/send/event', { body: JSON.stringify(native) });
    expect(await stream.next()).toEqual({
      event: 'message',
      data: { id: 'e', channel: 'shared', metadata: '', tags: { a: 'b' }, data_base64: btoa('hi') },
    });
  });

  const valid = { specversion: '1.0', type: 't', source: 's', subject: 'refused' };
  it.each([
    [{ specversion: '0.3' }, 'specversion must be "1.0"'],
    [{ type: '' }, 'type is required'],
    [{ source: 1 }, 'source must be a string'],
    [{ time: 'today' }, 'RFC 3339'],
    [{ Upper: 'x' }, '"Upper" is not an attribute name'],
    [{ nested: {} }, 'must be a string, a number or a boolean'],
    [{ data_base64: '!' }, 'not base64'],
    [{ subject: null }, 'channel is required'],
    [{ subject: 'a b' }, 'Error 1'],
    [Object.fromEntries(Array.from({ length: 253 }, (_, n) => [`a${n}`, n])), 'more than 256 attributes'],
  ])('is refused with its reason (%#)', async (change, reason) => {
    const body = JSON.stringify({ ...valid, ...change });
    for (const path of ['/ce/send/event', '/ce/queue/send']) {
      const answer = await post(path, { headers: STRUCTURED, body });
      expect(answer).toMatchObject({ status: 400, is_error: true, message: expect.stringContaining(reason) });
    }
  });

  it.each(['application/json', 'application/cloudevents-batch+json'])('is not sent as %s', async (type) => {
    const message = { headers: { 'content-type': type }, body: JSON.stringify(valid) };
    expect((await post('/ce/send/event', message)).status).toBe(415);
  });

  it('is read with its exact data, or refused, whatever its JSON holds', async () => {
    const property = fc.property(fc.jsonValue(), fc.string(), fc.nat(), (data, text, cut) => {
      const body = JSON.stringify({ ...valid, before: text, data, after: text }, null, cut % 2);
      const read = Buffer.from(readEvent(STRUCTURED, Buffer.from(body)).data).toString();
      expect(JSON.stringify(JSON.parse(read || 'null'))).toBe(JSON.stringify(data));
      expect(() => readEvent(STRUCTURED, Buffer.from(body.slice(0, cut % body.length)))).toThrow(Refusal);
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});

describe('a queue', () => {
  it('is peeked at, received from and emptied', async () => {
    for (const n of [1, 2, 3]) await send('/ce/queue/send', 'jobs', { n });
    expect((await receive('jobs', '&is_peek=true&max_messages=9')).data.messages_received).toBe(3);
    for (const bad of ['&is_peek=yes', '&max_messages=1001', '&wait_timeout=-1']) {
      expect((await receive('jobs', bad)).status).toBe(400);
    }
    expect((await receive('jobs')).data.messages).toMatchObject([{ data: { n: 1 } }]);
    expect((await post('/ce/queue/ack_all?client_id=c&channel=jobs')).data).toEqual({ affected_messages: 2 });
  });
});

describe('a subscription', () => {
  it('replays stored events, and resumes after Last-Event-ID with the same URL', async () => {
    for (const n of [1, 2, 3]) await send('/ce/send/event-store', 'audit', { n });
    const url = 'events-store?client_id=c&channel=audit&events_store_type=2';
    const first = await subscribe(url);
    for (const n of [1, 2, 3])
      expect(await first.next()).toMatchObject({ id: `${n}`, data: { data: { n } } });
    await first.close();
    expect((await (await subscribe(url, { 'last-event-id': '1' })).next()).id).toBe('2');
    expect((await (await subscribe(url)).next()).id).toBe('1');
  });

  it('shares live events within a group', async () => {
    const members = [await subscribe('events?client_id=a&channel=work&group=g')];
    members.push(await subscribe('events?client_id=b&channel=work&group=g'));
    for (const n of [1, 2]) await send('/ce/send/event', 'work', n);
    const frames = await Promise.all(members.map((member) => member.next()));
    expect(frames.map((frame) => frame.data.data).sort()).toEqual([1, 2]);
  });

  it.each([
    ['commands', 'command', { status: 202, data: { executed: true } }],
    ['queries', 'query', { status: 200, data: { specversion: '1.0', data: { stock: 42 } } }],
  ])('to %s gets requests and answers them', async (kind, route, expected) => {
    const stream = await subscribe(`${kind}?client_id=c&channel=stock`);
    const answer = send(`/ce/send/${route}`, 'stock', { sku: 'a' });
    const { data } = await stream.next();
    expect(data.data).toEqual({ sku: 'a' });
    const path = `/ce/send/response?request_id=${String(data._kubemq_request_id)}`;
    expect((await send(path, data._kubemq_reply_channel, { stock: 42 })).status).toBe(202);
    expect(await answer).toMatchObject(expected);
  });

  it.each([
    'events?client_id=c',
    'commands?channel=a',
    'queries?client_id=c&channel=a.*',
    'events-store?client_id=c&channel=a&events_store_type=7',
  ])('is refused for %s', async (path) => {
    expect((await subscribe(path)).response.status).toBe(400);
  });

  it('is refused for the page of another site', async () => {
    const headers = { 'user-agent': 'Mozilla/5.0', origin: 'https://example.com' };
    expect((await subscribe('events?client_id=c&channel=a', headers)).response.status).toBe(403);
    const local = await subscribe('events?client_id=c&channel=a', {
      ...headers,
      origin: 'http://localhost:3000',
    });
    expect(local.response.headers.get('access-control-allow-origin')).toBe('http://localhost:3000');
  });

  it('is kept alive, ends when idle, and frees its place', async () => {
    const clock = new ManualClock();
    const own = await ownServer({ clock, cloudEvents: { maxSseIdleSeconds: 40, maxSseConnections: 1 } });
    const open = () => subscribe('events?client_id=c&channel=idle', {}, own);
    const stream = await open();
    expect((await open()).response.status).toBe(429);
    clock.advance(30_000);
    expect(await stream.text()).toBe(': keepalive');
    clock.advance(10_000);
    expect(await stream.next()).toEqual({
      event: 'error',
      data: { is_error: true, message: 'stream idle timeout' },
    });
    expect(await stream.text()).toBe('');
    const next = await open();
    expect(next.response.status).toBe(200);
    await next.close();
    await until(() => own.connector.status().counters['open_streams'] === 0);
  });
});

describe('the endpoints', () => {
  it('answer 503 when a query gets no response in time', async () => {
    const clock = new ManualClock();
    const own = await ownServer({ clock, cloudEvents: { timeoutSeconds: 2 } });
    const answer = send('/ce/send/query', 'nobody', 1, own);
    await until(() => own.connector.status().counters['requests_sent'] === 1);
    clock.advance(2000);
    expect((await answer).status).toBe(503);
  });

  it('need a token, whose client replaces the source', async () => {
    const identity: Identity = {
      required: true,
      known: () => undefined,
      verify: (token) =>
        token === 'good' ? Promise.resolve('me') : Promise.reject(new BrokerError('unauthenticated', 'no')),
      watch: () => () => undefined,
    };
    const own = await ownServer({ identity });
    expect((await send('/ce/queue/send', 'q', 1, own)).status).toBe(401);
    expect((await subscribe('events?client_id=c&channel=q', {}, own)).response.status).toBe(401);
    const stream = await subscribe('events?client_id=c&channel=q', { authorization: 'good' }, own);
    const { headers, body } = HTTP.structured(eventFor('q', 1));
    for (const path of ['/ce/queue/send', '/ce/send/event']) {
      await post(path, { headers: { ...headers, authorization: 'good' }, body }, own);
    }
    expect((await own.broker.peek('q' as never, 1))[0]!.message.clientId).toBe('me');
    expect((await stream.next()).data.source).toBe('/shop');
  });

  it('can be turned off', async () => {
    const own = await ownServer({ cloudEvents: { enable: false } });
    expect(await send('/ce/send/event', 'a', 1, own)).toMatchObject({
      status: 404,
      message: expect.stringContaining('CONNECTORS_CE_ENABLE'),
    });
  });
});
