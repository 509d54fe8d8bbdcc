import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { Clock } from '../../../base/clock.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import { structure, whole } from '../../../input/schemas/shapes.ts';
import { ACCESSES } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import { RIGHTS_FIELDS, userName, userRights, type Rights } from '../../config/users.ts';
import { formatRights } from '../../security/change-audit.ts';
import { rightWarnings } from '../../security/users/right-warnings.ts';
import type { ResourceSource } from '../resources/resources.ts';
import { UserStore } from '../../security/users/store.ts';
import type { IssuedSecret } from '../../security/users/verifier.ts';
import type { ApiClients } from '../requests/clients.ts';
import { readBody } from '../messages/message-json.ts';
import type { Json } from '../responses/json.ts';
import type { SecuritySource } from './security.ts';
import type { Routes } from './declared-routes.ts';
import { ownershipWarning } from './user-deliveries.ts';

const OVERLAP_SECONDS_MAX = 90 * 86_400;

export const newUser = structure({ name: userName, secret: v.optional(v.boolean(), true), ...RIGHTS_FIELDS });
export const rightsChange = structure({
  grant: v.optional(userRights, {}),
  revoke: v.optional(userRights, {}),
});
export const rotation = structure({ overlapSeconds: v.optional(whole(0, OVERLAP_SECONDS_MAX), 3600) });

interface UserParts {
  readonly clock: Clock;
  readonly resources: Pick<ResourceSource, 'open'> | undefined;
}

interface Named {
  Params: { name: string };
}

export function userRoutes(
  app: Routes,
  clients: ApiClients,
  source: SecuritySource,
  { clock, resources }: UserParts,
): void {
  const { users, audit } = source.security;
  const open = async (): Promise<UserStore> => {
    await source.broker.refresh([]);
    if (users !== undefined)
      return new UserStore(source.broker, users, clock, await source.readImportedUsers?.(source.broker));
    throw new BrokerError(
      'precondition',
      'This broker declares no users. Start it with the configuration that `polymq secure` writes, or declare an administrator in AUTHENTICATION_USERS. Until then, manage any SCRAM users with the admin client that created them.',
    );
  };
  const warningsOf = async (rights: Rights): Promise<readonly string[]> =>
    resources === undefined ? [] : rightWarnings(rights, await resources.open());
  const record = (request: FastifyRequest, what: string): void =>
    audit.record('user', clients.clientOf(request).clientId, originOfSocket(request.raw.socket, 'api'), what);

  app.get('/api/v1/users', async (): Promise<Json<'UserList'>> => ({
    users: (await open()).list(),
  }));

  app.post('/api/v1/users', async (request, reply) => {
    const store = await open();
    const { name, secret, ...rights } = readBody(newUser, request.body);
    source.checkRights(rights, name);
    const owned = await source.deliveriesOf(name);
    const misses = await warningsOf(rights);
    const issued = await store.add(name, rights, secret, owned);
    const warnings = (owned.length === 0 ? [] : await source.deliveriesOf(name)).map((one) =>
      ownershipWarning(name, one),
    );
    warnings.push(...misses);
    record(request, `add ${name}${describeRights('+', rights)}`);
    warnings.push(...aclWarnings(store.describe(name)));
    return reply.status(201).send({
      user: store.describe(name),
      secret: issued && secretJson(source, request, issued, store.describe(name)),
      ...(warnings.length > 0 && { warnings }),
    } satisfies Json<'UserWithSecret'>);
  });

  app.patch<Named>('/api/v1/users/:name', async (request): Promise<Json<'ChangedUser'>> => {
    const store = await open();
    const { name } = request.params;
    const { grant, revoke } = readBody(rightsChange, request.body);
    source.checkRights(grant, name);
    const warnings = await warningsOf(grant);
    await store.changeRights(name, (rights) => changedRights(rights, grant, revoke));
    record(request, `change ${name}${describeRights('+', grant)}${describeRights('-', revoke)}`);
    return { ...store.describe(name), ...(warnings.length > 0 && { warnings }) };
  });

  app.post<Named>('/api/v1/users/:name/rotate', async (request): Promise<Json<'UserWithSecret'>> => {
    const store = await open();
    const { name } = request.params;
    const { overlapSeconds } = readBody(rotation, request.body ?? {});
    const issued = await store.rotate(name, overlapSeconds * 1000);
    record(request, `rotate ${name} with an overlap of ${overlapSeconds} s`);
    return { user: store.describe(name), secret: secretJson(source, request, issued, store.describe(name)) };
  });

  app.get<Named>('/api/v1/users/:name/deliveries', async (request): Promise<Json<'UserDeliveries'>> => {
    await open();
    return { deliveries: await source.deliveriesOf(request.params.name) };
  });

  app.delete<Named>('/api/v1/users/:name', async (request, reply) => {
    await (await open()).remove(request.params.name);
    record(request, `remove ${request.params.name}`);
    return reply.status(204).send();
  });
}

function secretJson(
  source: SecuritySource,
  request: FastifyRequest,
  issued: IssuedSecret,
  user: Json<'User'>,
): Json<'UserSecret'> {
  const { password, token, signingKey } = issued;
  const host = URL.canParse(`http://${request.hostname}`) ? request.hostname : 'localhost';
  const patterns = user.admin ? ['*'] : ACCESSES.flatMap((access) => user[access]);
  return { password, token, signingKey, clients: source.clientSettings({ ...issued, patterns }, host) };
}

function aclWarnings({ name, acls = 0, wildcardAcls = 0 }: Json<'User'>): readonly string[] {
  if (acls + wildcardAcls === 0) return [];
  return [
    `ACLs already apply to ${name}: ${acls} for User:${name} and ${wildcardAcls} for User:*. They can allow more than its rights do, or deny them.`,
  ];
}

/** Revoking a pattern that was never granted is an error, because the caller would believe that the access has ended. */
function changedRights(rights: Rights, grant: Rights, revoke: Rights): Rights {
  const changed: Rights = { admin: grant.admin === true || (rights.admin === true && revoke.admin !== true) };
  for (const access of ACCESSES) {
    const patterns = new Set(rights[access]);
    for (const pattern of new Set(revoke[access]))
      if (!patterns.delete(pattern))
        throw new BrokerError(
          'precondition',
          `Cannot revoke ${access} on '${pattern}': the user has no such pattern. Its patterns are: ${rights[access]?.join(', ') || 'none'}.`,
        );
    changed[access] = [...new Set([...patterns, ...(grant[access] ?? [])])];
  }
  return readBody(userRights, changed);
}

function describeRights(sign: '+' | '-', rights: Rights): string {
  return formatRights(sign, rights)
    .map((right) => ` ${right}`)
    .join('');
}
