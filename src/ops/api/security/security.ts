import * as v from 'valibot';
import { oneOf, structure, textLike } from '../../../input/schemas/shapes.ts';
import { isAdministrator } from '../../../connectors/kit/access/administrator.ts';
import type { ImportedUserList } from '../../../connectors/kit/access/identity.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import { AUDIT_TYPES } from '../../security/audit.ts';
import type { OidcProvider } from '../../security/oidc.ts';
import type { Security } from '../../security/security.ts';
import type { IssuedSecret } from '../../security/users/verifier.ts';
import type { ApiClients } from '../requests/clients.ts';
import { readBody, wholeInQuery } from '../messages/message-json.ts';
import type { Json } from '../responses/json.ts';
import type { Rights } from '../../config/users.ts';
import type { Routes } from './declared-routes.ts';

const ENTRIES_PER_ANSWER_MAX = 1000;
const PUBLIC = { config: { isPublic: true }, bodyLimit: 16 * 1024 };

export interface SecuritySource {
  readonly security: Security;
  /** Unchecked, for the stored users. */
  readonly broker: Broker;
  /** `AUTHENTICATION_METRICS`. */
  readonly guardsMetrics: boolean;
  readonly readImportedUsers: ((broker: Broker) => Promise<ImportedUserList>) | undefined;
  openPorts(): Json<'SecurityStatus'>['openPorts'];
  /** Throws `invalid-argument` for a pattern that would never match. */
  checkRights(rights: Rights, user: string): void;
  deliveriesOf(user: string): Promise<Json<'UserDeliveries'>['deliveries']>;
  /** What each protocol's client needs to reach the broker at `host`. */
  clientSettings(
    secret: IssuedSecret & { readonly patterns: readonly string[] },
    host: string,
  ): Record<string, string>;
}

export const auditQuery = v.object({
  type: v.optional(oneOf(AUDIT_TYPES)),
  search: v.optional(v.string('may be given only once'), ''),
  max: v.optional(wholeInQuery(1, ENTRIES_PER_ANSWER_MAX), '100'),
});
/** The provider compares it with the addresses that are registered for the console. */
const redirectUri = textLike(/^https?:\/\/\S{1,2000}$/, 'an http:// or https:// URL');
export const signInStart = structure({ redirectUri });
export const signInFinish = structure({ redirectUri, code: v.string(), verifier: v.string() });

export function securityRoutes(app: Routes, clients: ApiClients, source: SecuritySource): void {
  const { audit, users, provider } = source.security;
  const singleSignOn = provider !== undefined && provider.config.clientId !== '';
  const requireProvider = (): OidcProvider => {
    if (singleSignOn) return provider;
    throw new BrokerError(
      'precondition',
      'Single sign-on needs AUTHENTICATION_OIDC_ISSUER and AUTHENTICATION_OIDC_CLIENT_ID.',
    );
  };

  app.get('/api/v1/security', (request): Json<'SecurityStatus'> => ({
    user: clients.clientOf(request).clientId,
    isAdministrator: isAdministrator(clients.clientOf(request)),
    hasUsers: users !== undefined,
    openPorts: source.openPorts(),
  }));

  app.get('/api/v1/audit', (request) => {
    return audit.list(readBody(auditQuery, request.query));
  });

  app.get('/api/v1/sign-in', PUBLIC, (request): Json<'SignInMethods'> => ({
    isRequired: clients.needsToken(request),
    password: users !== undefined,
    singleSignOn,
  }));

  app.post('/api/v1/sign-in/start', PUBLIC, (request): Promise<Json<'SignInStart'>> =>
    requireProvider().beginSignIn(readBody(signInStart, request.body).redirectUri),
  );

  app.post('/api/v1/sign-in/finish', PUBLIC, async (request): Promise<Json<'SignInToken'>> => ({
    token: await requireProvider().finishSignIn(readBody(signInFinish, request.body)),
  }));
}
