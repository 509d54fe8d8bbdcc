import { clientOrigin } from '../../../transport/http/client-origin.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import type { Page } from '../rest/gateway.ts';
import { TOKEN_ISSUER, type TokenSigner } from './token-signer.ts';

const KEYS_PATH = '/oauth2/v3/certs';
const DISCOVERY_PATH = '/.well-known/openid-configuration';
const HEADERS = [
  'Content-Type',
  'application/json; charset=UTF-8',
  'Cache-Control',
  'public, max-age=300',
] as const;

/** Serves the documents that verifiers of push tokens fetch, on the API's port. `scheme` is the listener's. */
export function keyPages(signer: TokenSigner, scheme: 'http' | 'https'): ReadonlyMap<string, Page> {
  return new Map<string, Page>([
    [KEYS_PATH, async (exchange) => exchange.reply(200, HEADERS, JSON.stringify(await signer.keySet()))],
    [DISCOVERY_PATH, (exchange) => exchange.reply(200, HEADERS, JSON.stringify(discovery(exchange, scheme)))],
  ]);
}

/** The OpenID Connect discovery document. It names the issuer in the tokens, and points to this broker for the keys. */
function discovery(exchange: HeadRequest, scheme: string): Readonly<Record<string, unknown>> {
  const origin = clientOrigin((name) => exchange.header(name), scheme === 'https', 'localhost');
  return {
    issuer: TOKEN_ISSUER,
    jwks_uri: origin + KEYS_PATH,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['RS256'],
    claims_supported: ['aud', 'azp', 'email', 'email_verified', 'exp', 'iat', 'iss', 'sub'],
  };
}
