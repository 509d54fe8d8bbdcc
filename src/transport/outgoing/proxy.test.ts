import dns from 'node:dns/promises';
import { once } from 'node:events';
import { createServer, setGlobalProxyFromEnv, type RequestListener } from 'node:http';
import { createServer as createHttps } from 'node:https';
import { syncBuiltinESMExports } from 'node:module';
import { createServer as createTcp, type AddressInfo, type Server } from 'node:net';
import { createServer as createTls } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority } from '../../../test/support/harness/certificates.ts';
import { freePort } from '../../../test/support/harness/free-port.ts';
import { proxyVariables, startProxy } from '../../../test/support/harness/proxy.ts';
import { ManualClock } from '../../base/clock.ts';
import { callRules } from './call-rules.ts';
import { OutgoingHttp, type OutgoingPost } from './http-client.ts';
import { OWN_PORT } from './own-ports.ts';

const NAME = 'hooks.test';
const NOT_ALLOWED = { kind: 'failed', allowed: false, reason: 'the host is not allowed by ALLOW' };

const authority = await TestAuthority.create();
const { certificate: cert, key } = await authority.server(NAME);
const answer: RequestListener = (request, response) => void request.resume().on('end', () => response.end());

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Without addresses, the name is unknown to the broker. */
function resolveTo(...addresses: readonly string[]) {
  const spy = vi
    .spyOn(dns, 'lookup')
    .mockImplementation((() =>
      addresses.length > 0
        ? Promise.resolve(addresses.map((address) => ({ address, family: 4 })))
        : Promise.reject(Object.assign(new Error('not found'), { code: 'ENOTFOUND' }))) as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  return spy;
}

async function setUp(
  scheme: string,
  allow: string,
  {
    noProxy = '',
    isOwnPort = false,
    server,
    proxyUrl,
  }: { noProxy?: string; isOwnPort?: boolean; server?: Server; proxyUrl?: string } = {},
) {
  const proxy = await startProxy();
  const port = await listen(
    server ?? (scheme === 'https' ? createHttps({ cert, key }, answer) : createServer(answer)),
  );
  const clock = new ManualClock();
  const rules = callRules('ALLOW', allow, { has: () => isOwnPort, via: () => '1.1 test' });
  const restore = setGlobalProxyFromEnv(
    proxyVariables(proxyUrl ?? proxy.url.replace('//', '//ops:secret@'), noProxy),
  );
  const http = new OutgoingHttp({
    ...rules,
    clock,
    connectionsPerHostMax: 4,
    trusted: authority.certificate,
  });
  restore();
  onTestFinished(() => http.close());
  const urlOf = (host: string): URL => new URL(`${scheme}://${host}:${port}/hook`);
  const post = (host: string, more: Partial<OutgoingPost> = {}) => {
    const { signal } = new AbortController();
    return http.post({
      url: urlOf(host),
      headers: {},
      body: 'x',
      timeoutMs: 30_000,
      signal,
      reportsUnsent: true,
      ...more,
    });
  };
  return { proxy, port, clock, http, urlOf, post };
}

describe.each(['http', 'https'])('an %s request behind a proxy', (scheme) => {
  it('goes through it with its login, although the list does not allow the proxy itself', async () => {
    resolveTo('192.0.2.1');
    const { proxy, port, post } = await setUp(scheme, 'public');
    expect(await post(NAME)).toMatchObject({ kind: 'answered', status: 200 });
    expect(proxy.requests).toEqual([
      scheme === 'https' ? `CONNECT ${NAME}:${port}` : `POST http://${NAME}:${port}/hook`,
    ]);
    expect(proxy.logins).toEqual([`Basic ${btoa('ops:secret')}`]);
    expect(await post(NAME)).toMatchObject({ status: 200 });
    expect(proxy.clients.size).toBe(1);
  });

  it('goes directly to a host in NO_PROXY', async () => {
    const { proxy, post } = await setUp(scheme, 'loopback', { noProxy: '127.0.0.1' });
    expect(await post('127.0.0.1')).toMatchObject({ status: 200 });
    expect(proxy.requests).toEqual([]);
  });

  it('is refused if the address, or any address of the name, is not allowed', async () => {
    resolveTo('192.0.2.1', '127.0.0.1');
    const { proxy, http, urlOf, post } = await setUp(scheme, 'public');
    for (const host of ['127.0.0.1', NAME]) {
      expect(await post(host)).toMatchObject(NOT_ALLOWED);
      expect(await http.refusalOf(urlOf(host))).toBe(NOT_ALLOWED.reason);
      expect(await http.canConnect(urlOf(host), new AbortController().signal)).toBe(false);
    }
    expect(proxy.requests).toEqual([]);
  });

  it("is refused if a listed name leads to one of the broker's own ports", async () => {
    resolveTo('127.0.0.1');
    const { proxy, post } = await setUp(scheme, NAME, { isOwnPort: true });
    expect(await post(NAME)).toMatchObject({ allowed: false, reason: OWN_PORT });
    expect(proxy.requests).toEqual([]);
  });

  it('reaches a name that only the proxy can resolve only if the list has that name', async () => {
    resolveTo();
    const unlisted = await setUp(scheme, '*');
    const reason = 'ENOTFOUND. If only the proxy can resolve the name, list it in ALLOW';
    expect(await unlisted.post(NAME)).toEqual({ kind: 'failed', allowed: true, unsent: true, reason });
    expect(unlisted.proxy.requests).toEqual([]);
    const { http, urlOf, post } = await setUp(scheme, '*.test');
    expect(await post(NAME)).toMatchObject({ status: 200 });
    expect(await http.canConnect(urlOf(NAME), new AbortController().signal)).toBe(true);
  });

  it('is checked again after a second, although its connection is kept', async () => {
    const lookup = resolveTo('192.0.2.1');
    const { clock, post } = await setUp(scheme, 'public');
    await Promise.all([post(NAME), post(NAME)]);
    expect(lookup).toHaveBeenCalledOnce();
    resolveTo('127.0.0.1');
    clock.advance(1_000);
    expect(await post(NAME)).toMatchObject(NOT_ALLOWED);
  });
});

it('does not wait for a lookup beyond its time limit or an abort', async () => {
  resolveTo().mockReturnValue(new Promise<never>(() => undefined));
  const { clock, post } = await setUp('http', 'public');
  const stop = new AbortController();
  const aborted = post(NAME, { signal: stop.signal });
  const late = post(NAME);
  stop.abort();
  clock.advance(30_000);
  expect(await aborted).toEqual({ kind: 'aborted' });
  expect(await late).toMatchObject({ kind: 'failed', unsent: true });
});

it.each(['http', 'https'])('names the address of a proxy that is down, for %s', async (scheme) => {
  const port = await freePort();
  const { post } = await setUp(scheme, 'loopback', { proxyUrl: `http://127.0.0.1:${port}` });
  expect(await post('127.0.0.1')).toMatchObject({ reason: `ECONNREFUSED at 127.0.0.1 port ${port}` });
});

describe('a tunnel', () => {
  it('that the proxy refuses leaves the request unsent, and no connection open', async () => {
    const { proxy, post } = await setUp('https', 'loopback');
    proxy.answerTunnel = () => 403;
    const reason = 'ERR_PROXY_TUNNEL: the proxy answered 403';
    expect(await post('127.0.0.1')).toEqual({ kind: 'failed', allowed: true, unsent: true, reason });
    await expect.poll(() => proxy.clients.size).toBe(0);
  });

  it('may take longer to open than an idle connection is kept', async () => {
    const { proxy, post } = await setUp('https', 'loopback');
    // Node times a socket in real time.
    proxy.answerTunnel = () => new Promise((resolve) => setTimeout(resolve, 1_200, 200));
    expect(await post('127.0.0.1')).toMatchObject({ status: 200 });
  });

  it('to a server that never answers the handshake is closed at the time limit', async () => {
    const server = createTcp((socket) =>
      socket.on('error', () => undefined).once('data', () => server.emit('hello')),
    );
    const { proxy, clock, post } = await setUp('https', 'loopback', { server });
    const outcome = post('127.0.0.1');
    await once(server, 'hello');
    clock.advance(30_000);
    expect(await outcome).toMatchObject({ kind: 'failed', unsent: true });
    await expect.poll(() => proxy.clients.size).toBe(0);
  });

  it('that the server closes right after the handshake is not opened again', async () => {
    const server = createTls({ cert, key }, (socket) => socket.destroy());
    const { proxy, post } = await setUp('https', 'loopback', { server });
    expect(await post('127.0.0.1')).toMatchObject({ kind: 'failed' });
    expect(proxy.requests).toHaveLength(1);
  });

  it('does not hide a certificate for another name', async () => {
    resolveTo('192.0.2.1');
    const { post } = await setUp('https', 'public');
    expect(await post('other.test')).toMatchObject({ reason: 'ERR_TLS_CERT_ALTNAME_INVALID', unsent: true });
  });
});
