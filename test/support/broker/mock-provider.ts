import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { onTestFinished } from 'vitest';
import type { Certificate } from '../harness/certificates.ts';

export interface MockOptions {
  /** The path of the issuer's URL. */
  readonly path?: string;
  readonly tls?: Certificate;
  readonly refuses?: (request: IncomingMessage, form: URLSearchParams) => boolean;
}

const keyPair = generateKeyPair('RS256');

/** A provider on loopback that signs any claims, for the length of the test. A sign-in's code is the JSON of its claims. */
export async function mockProvider({ path = '', tls, refuses }: MockOptions = {}) {
  const { publicKey, privateKey } = await keyPair;
  const sign = (claims: object): Promise<string> =>
    new SignJWT({ iss: issuer, sub: 'app', aud: 'polymq', ...claims })
      .setProtectedHeader({ alg: 'RS256', kid: 'one' })
      .setExpirationTime('1h')
      .sign(privateKey);
  const answer = async (request: IncomingMessage): Promise<[number, object]> => {
    const form = new URLSearchParams(await text(request));
    if (refuses?.(request, form) === true) return [401, { error: 'invalid_request' }];
    if (request.url === '/keys') return [200, { keys: [{ ...(await exportJWK(publicKey)), kid: 'one' }] }];
    if (request.url === '/token') return [200, { id_token: await sign(JSON.parse(form.get('code')!)) }];
    if (request.url !== `${path.replace(/\/$/, '')}/.well-known/openid-configuration`) return [404, {}];
    return [200, { issuer, jwks_uri: `${origin}/keys`, token_endpoint: `${origin}/token` }];
  };
  const serve: RequestListener = (request, response) =>
    void answer(request).then(
      ([status, json]) => response.writeHead(status).end(JSON.stringify(json)),
      () => response.destroy(),
    );
  const server = tls ? createTlsServer({ cert: tls.certificate, key: tls.key }, serve) : createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const origin = `${tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const issuer = origin + path;
  return { issuer, sign };
}
