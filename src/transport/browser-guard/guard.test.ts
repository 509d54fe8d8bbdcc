import type { Socket } from 'node:net';
import { hostname } from 'node:os';
import { describe, expect, it } from 'vitest';
import { silentLog } from '../../base/log.ts';
import { browserGuard, type GetKind, type GuardedPort } from './guard.ts';
import { DEFAULT_CORS } from './cors.ts';
import { isOriginList } from './origins.ts';

type Headers = Readonly<Record<string, string>>;

interface Case {
  readonly method?: string;
  readonly kind?: GetKind;
  /** BROWSER_ALLOWED_ORIGINS. */
  readonly allowed?: string;
  /** REST_CORS_ALLOW_ORIGINS. */
  readonly rest?: string;
  /** The browser is on another machine. */
  readonly remote?: boolean;
}

const BROWSER = { 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' };
const FOREIGN = 'https://foreign.example';

/** `status` is undefined when the request goes on to its handler. */
function send(headers: Headers, options: Case = {}, guard = guardOf(options)) {
  const result = { status: undefined as number | undefined, headers: {} as Record<string, string>, body: '' };
  const addHeaders = (list: readonly string[]): void => {
    for (let at = 0; at < list.length; at += 2) result.headers[list[at]!.toLowerCase()] = list[at + 1]!;
  };
  const [remoteAddress, localAddress] = options.remote
    ? ['192.0.2.7', '192.0.2.1']
    : ['::ffff:127.0.0.1', '::ffff:127.0.0.1'];
  const all: Headers = { host: 'localhost:8080', ...headers };
  guard({
    method: options.method ?? (options.kind === undefined ? 'POST' : 'GET'),
    url: '/',
    socket: { remoteAddress, localAddress, localPort: 8080 } as unknown as Socket,
    answered: false,
    header: (name) => all[name],
    addHeaders,
    reply: (status, list, body) => {
      addHeaders(list);
      Object.assign(result, { status, body });
    },
  });
  return result;
}

function guardOf({ kind = 'action', allowed, rest }: Case, log = silentLog) {
  const port: GuardedPort = {
    kindOfGet: () => kind,
    ...(rest !== undefined && { cors: { ...DEFAULT_CORS, origins: rest } }),
  };
  return browserGuard({ browserOrigins: allowed, host: '0.0.0.0', log }, port);
}

const page = (origin: string, more: Headers = {}): Headers => ({ ...BROWSER, origin, ...more });
const at = (host: string, more: Headers = {}): Headers => ({ ...BROWSER, host, ...more });
const own = (host: string, more: Headers = {}): Headers => page(`http://${host}`, { host, ...more });
const site = (value: string, more: Headers = {}): Headers => ({
  ...BROWSER,
  'sec-fetch-site': value,
  ...more,
});

describe('the browser guard', () => {
  it.each<[string, Headers]>([
    ['curl', { 'user-agent': 'curl/8.5.0' }],
    ["Node's fetch", { 'user-agent': 'node', 'sec-fetch-mode': 'cors', 'accept-language': '*' }],
    ['PowerShell', { 'user-agent': 'Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.0' }],
    ['a WebSocket library that sends an Origin', { upgrade: 'websocket', origin: 'http://any.example:8080' }],
  ])('leaves %s alone, whatever the host name', (_, headers) => {
    const result = send({ host: 'any.example:8080', ...headers }, { kind: 'action' });
    expect(result).toEqual({ status: undefined, headers: {}, body: '' });
  });

  it.each<[string, Headers, Case?]>([
    ['a foreign page', page(FOREIGN)],
    ['a foreign page on another machine', page(FOREIGN, { host: 'mq.example' }), { remote: true }],
    ['a foreign page with another User-Agent', { origin: FOREIGN }],
    ["a foreign page's preflight", page(FOREIGN), { method: 'OPTIONS' }],
    ["a foreign page's WebSocket", page(FOREIGN, { upgrade: 'websocket' }), { kind: 'link' }],
    ['a sandboxed frame', page('null')],
    ['an origin that cannot be parsed', page('http://')],
    ['a name that begins like localhost', page('http://localhost.foreign.example')],
    ['a name that begins like a loopback address', page('http://127.0.0.1.foreign.example')],
    [
      'a page on another port of the server',
      page('http://mq.example:81', { host: 'mq.example' }),
      { remote: true },
    ],
    ['another scheme than the listed one', page('http://foreign.example'), { allowed: FOREIGN }],
    [
      'a name that ends like a listed one',
      page('https://notforeign.example'),
      { allowed: 'https://*.foreign.example' },
    ],
    ['an image without a referrer', site('cross-site'), { kind: 'read' }],
    ['an image over plain HTTP', at('0.0.0.0:8080', { referer: `${FOREIGN}/` }), { kind: 'read' }],
    ['an action of unknown origin', at('192.0.2.1:8080'), { kind: 'action', remote: true }],
    ['a link to an action', site('cross-site', { 'sec-fetch-dest': 'document' }), { kind: 'action' }],
    ['a page in a foreign frame', site('cross-site', { 'sec-fetch-dest': 'iframe' }), { kind: 'page' }],
    ['a rebound POST', own('foreign.example:8080')],
    ['a rebound GET', at('foreign.example:8080'), { kind: 'read' }],
    ['a rebound WebSocket', own('foreign.example:8080', { upgrade: 'websocket' }), { kind: 'read' }],
    ['a rebound page that poses as a proxy', own('foreign.example:8080', { 'x-forwarded-for': '192.0.2.7' })],
    ['a foreign page calling REST on loopback', page(FOREIGN), { rest: 'auto' }],
    [
      "a foreign page calling a container's REST port on loopback",
      page(FOREIGN),
      { rest: 'auto', remote: true },
    ],
    [
      'a foreign page calling REST by a name for loopback',
      page(FOREIGN, { host: 'x.example' }),
      { rest: 'auto' },
    ],
    [
      'a rebound page that hides its origin and poses as a proxy',
      page('null', { host: 'foreign.example:8080', 'x-forwarded-for': '192.0.2.7' }),
      { rest: 'auto' },
    ],
    ['a rebound page calling REST', own('foreign.example:8080'), { rest: 'auto' }],
    ["a page that REST's list leaves out", page(FOREIGN, { host: 'mq.example' }), { rest: '', remote: true }],
  ])('refuses %s', (_, headers, options) => {
    const result = send(headers, options);
    expect(result.status).toBe(403);
    expect(result.body).toContain('BROWSER_ALLOWED_ORIGINS');
    expect(result.headers).not.toHaveProperty('access-control-allow-origin');
  });

  it.each<[string, Headers, Case?]>([
    ['the address bar', site('none'), { kind: 'action' }],
    [
      'a link from another site to a page',
      site('cross-site', { 'sec-fetch-dest': 'document' }),
      { kind: 'page' },
    ],
    [
      'the same link over plain HTTP',
      at('mq.example', { referer: FOREIGN, accept: 'text/html,*/*' }),
      { kind: 'page', remote: true },
    ],
    ['a link with a secret, at any host name', at('mq.example:8080', { referer: FOREIGN }), { kind: 'link' }],
    [
      'an image of a loopback page',
      site('cross-site', { referer: 'http://127.0.0.1:3000/' }),
      { kind: 'action' },
    ],
    ['the dashboard reading at a LAN name', at('mq.example:8080'), { kind: 'read', remote: true }],
    ['the dashboard writing at a LAN name', own('mq.example:8080'), { remote: true }],
    ["the dashboard at this machine's name", own(`${hostname()}:8080`)],
    ["the dashboard at this machine's address", own('192.0.2.1:8080')],
    [
      'the dashboard at a listed name',
      at('mq.example:8080'),
      { kind: 'read', allowed: 'http://mq.example:8080' },
    ],
    [
      'a local proxy that keeps Host',
      page('https://mq.example', { host: 'mq.example', 'x-forwarded-for': '192.0.2.7' }),
    ],
    [
      'a local proxy that drops the port',
      page('http://mq.example:81', { host: 'mq.example', via: '1.1 proxy' }),
    ],
    ['a proxy that replaces Host', page('http://mq.example', { 'x-forwarded-host': 'mq.example' })],
    [
      'a TLS proxy that replaces Host silently',
      page('https://mq.example', { 'sec-fetch-site': 'same-origin' }),
    ],
  ])('serves %s', (_, headers, options) => {
    expect(send(headers, options).status).toBeUndefined();
  });

  it.each<[string, Case?]>([
    ['http://localhost:3000'],
    ['https://app.localhost'],
    ['http://127.0.0.2:5173'],
    ['http://[::1]:3000'],
    [FOREIGN, { allowed: 'http://a.example, HTTPS://Foreign.example:443/' }],
    ['https://a.b.foreign.example', { allowed: 'https://*.foreign.example' }],
    [FOREIGN, { allowed: '*' }],
    ['null', { allowed: 'null' }],
    [FOREIGN, { rest: FOREIGN }],
    [FOREIGN, { rest: '', allowed: FOREIGN }],
  ])('gives CORS answers to %s with %j', (origin, options = {}) => {
    const cors = { 'access-control-allow-origin': origin, vary: 'Origin' };
    expect(send(page(origin, { host: 'any.example' }), options)).toMatchObject({
      status: undefined,
      headers: cors,
    });
    const asked = {
      'access-control-request-headers': 'authorization,x-amz-target',
      'access-control-request-private-network': 'true',
    };
    expect(send(page(origin, asked), { ...options, method: 'OPTIONS' })).toMatchObject({
      status: 204,
      headers: {
        ...cors,
        'access-control-allow-headers': 'authorization,x-amz-target',
        'access-control-allow-private-network': 'true',
      },
    });
  });

  it("keeps the meaning of a port's own list of origins", () => {
    const allowOrigin = (headers: Headers, options: Case) =>
      send(headers, options).headers['access-control-allow-origin'];
    expect(allowOrigin(page(FOREIGN), { rest: '*' })).toBe('*');
    expect(allowOrigin(page(FOREIGN, { host: 'mq.example' }), { rest: 'auto', remote: true })).toBe('*');
    expect(allowOrigin(page(FOREIGN, { 'x-forwarded-for': '192.0.2.7' }), { rest: 'auto' })).toBe('*');
    expect(allowOrigin(page('http://localhost:3000'), { rest: 'auto' })).toBe('*');
    expect(allowOrigin(page('http://localhost:3000'), { rest: FOREIGN })).toBeUndefined();
  });

  it('logs each refusal once, and a limited number of them', () => {
    const warnings: string[] = [];
    const guard = guardOf({}, { ...silentLog, warn: (message) => warnings.push(message) });
    for (let i = 0; i < 100; i++) send(page(`https://${i >> 1}x.example`), {}, guard);
    expect(new Set(warnings).size).toBe(20);
    expect(warnings).toHaveLength(20);
  });

  it.each([
    'app.example',
    'https://app.example/path',
    'https://*',
    'https://a.*.example',
    'https://a:b',
    'https://u@a',
  ])('does not accept %s as an origin', (text) => {
    expect(isOriginList(text)).toBe(false);
  });
});
