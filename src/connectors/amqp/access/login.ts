import type { Origin } from '../../../core/access/resource.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { passwordToken, type Identity as LoginService } from '../../kit/access/identity.ts';
import { prove } from '../../kit/access/logins.ts';
import type { Secret } from '../../kit/access/secrets.ts';
import type { Credentials } from './access-policy.ts';
import type { Identity } from '../model/clients.ts';
import type { LocalAccess } from './local-access.ts';
import { isOutage } from '../../../core/errors.ts';
import { isImported, type ImportedUsers } from './imported-users.ts';

/** The protocol in the origin of a connection to the port that other connectors share. */
export const SHARED_PORT = 'amqp';

interface Sources {
  readonly identity: LoginService;
  readonly local: LocalAccess;
  readonly importedUsers?: ImportedUsers;
}

/** Checks credentials with the broker's login service or, if authentication is off, against the connector's own users. */
export function checkLogin(
  sources: Sources,
  credentials: Credentials,
  origin: Origin,
): Identity | undefined | Promise<Identity | undefined> {
  const { identity, local, importedUsers } = sources;
  const { user } = credentials;
  const port =
    origin.protocol === SHARED_PORT && identity.sharedPort?.isRequired() === true
      ? identity.sharedPort
      : undefined;
  if (!identity.required && !local.enforced && port === undefined)
    return { user, principal: user, tags: ['administrator'], origin };
  let found = importedUsers?.login(credentials);
  if (credentials.mechanism === 'EXTERNAL')
    found ??= identity.required ? { user, principal: user, tags: [] } : local.login(credentials);
  else if (identity.required) {
    if (found === undefined && !isListed(sources, user, credentials.password))
      return checkPassword(identity, credentials, origin);
    found ??= { user, principal: user, tags: [] };
  } else if (local.enforced || port?.secretOf(user, credentials.password) !== undefined)
    found = local.login(credentials);
  // With the broker's own logins, a certificate names one of the broker's users, unless it stands for an imported one.
  const isOwnUser =
    !identity.required || credentials.mechanism !== 'EXTERNAL' || (found !== undefined && isImported(found));
  if (found === undefined || (isOwnUser && importedUsers?.refusesGuest(found, origin) === true))
    return identity.attempts?.failed(user, countedOrigin(credentials, origin)).then(() => undefined);
  identity.attempts?.succeeded(user, origin);
  return { ...found, origin };
}

/** The configured users count beside the broker's. Those of the management API do not: whoever may create them could take any name. */
function isListed({ identity, local }: Sources, user: string, password: string): boolean {
  return identity.users !== undefined && local.secretOf(user)?.isPassword(password) === true;
}

/** The entry of a list by which a user has logged in, if any. Without a password, a certificate has named the user. */
export function listedSecretOf(
  sources: Sources,
  { user, origin }: Identity,
  password: string | undefined,
): Secret | undefined {
  const { identity, local } = sources;
  if (identity.required)
    return password !== undefined && isListed(sources, user, password) ? local.secretOf(user) : undefined;
  if (local.enforced) return local.secretOf(user);
  return origin.protocol === SHARED_PORT ? identity.sharedPort?.secretOf(user, password ?? '') : undefined;
}

async function checkPassword(
  identity: LoginService,
  credentials: Credentials & { readonly password: string },
  origin: Origin,
): Promise<Identity | undefined> {
  const token = passwordToken(identity, credentials.user, credentials.password);
  // Every kind of invalid token gets the same answer: the login is refused.
  const principal = await prove(
    identity,
    { token },
    { peerName: undefined, origin: countedOrigin(credentials, origin) },
  ).catch((error: unknown) => {
    // Clients do not retry a refused login, so a login that could not be checked must not look like one.
    if (isOutage(error)) throw error;
    return undefined;
  });
  return principal === undefined ? undefined : { user: nameOf(principal), principal, tags: [], origin };
}

/** A client that goes on to present a token in another dialect begins anonymously, which is no failed login. */
function countedOrigin(credentials: Credentials, origin: Origin): Origin | undefined {
  return 'isDefault' in credentials ? undefined : origin;
}
