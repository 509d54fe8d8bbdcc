import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import Untyped from 'oidc-provider';
import { onTestFinished } from 'vitest';

const Provider = Untyped as new (issuer: string, config: object) => { callback(): RequestListener };

export const AUDIENCE = 'urn:polymq';

export function newSigningKey(): object {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return { ...privateKey.export({ format: 'jwk' }), kid: randomUUID() };
}

/** A real OpenID Connect provider on loopback, for the length of the test. Its services are `root` and `idle`, also with the ending `-service`, and its login page accepts anyone. */
export async function startProvider() {
  let serve: RequestListener;
  const server = createServer((request, response) =>
    provider.isDown ? request.socket.destroy() : serve(request, response),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const service = { client_secret: 'secret', grant_types: ['client_credentials'], response_types: [] };
  const provider = {
    issuer,
    isDown: false,
    key: newSigningKey(),
    /** The first key signs. */
    configure(keys: readonly object[], consoleUrl = issuer): void {
      serve = new Provider(issuer, {
        jwks: { keys },
        cookies: { keys: ['test'] },
        clientDefaults: { id_token_signed_response_alg: 'ES256' },
        clients: [
          ...['root', 'idle', 'root-service', 'idle-service'].map((client_id) => ({ ...service, client_id })),
          { client_id: 'console', client_secret: 'a secret: 100%', redirect_uris: [`${consoleUrl}/`] },
        ],
        features: {
          clientCredentials: { enabled: true },
          resourceIndicators: {
            getResourceServerInfo: () => ({
              scope: '',
              accessTokenFormat: 'jwt',
              jwt: { sign: { alg: 'ES256' } },
            }),
          },
        },
      }).callback();
    },
    async tokenOf(client: string, resource = AUDIENCE): Promise<string> {
      const response = await fetch(`${issuer}/token`, {
        method: 'POST',
        headers: { authorization: `Basic ${btoa(`${client}:secret`)}` },
        body: new URLSearchParams({ grant_type: 'client_credentials', resource }),
      });
      if (!response.ok) throw new Error(await response.text());
      return ((await response.json()) as { access_token: string }).access_token;
    },
  };
  provider.configure([provider.key]);
  return provider;
}
