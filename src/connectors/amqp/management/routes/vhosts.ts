import { isObject } from '../../../../base/json.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { QUEUE_TYPES } from '../../mapping/queue-type.ts';
import { removeShovel, shovelsOf } from '../../shovels/changes.ts';
import { resourceKey } from '../../topology/records.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Api } from '../api.ts';
import { Firehose } from '../firehose.ts';
import { badRequest, HttpError, notFound } from '../http-error.ts';
import { flagOr, read, tagList, text, textOr } from '../json-input.ts';
import {
  keepVhost,
  permissionsSeenBy,
  requireGrantable,
  requireRevocable,
  type VhostMetadata,
} from '../known-users.ts';
import { listedPermissions, paged } from '../views/lists.ts';
import { type ApiAnswer, type ApiCall, type Route, adminRoute, route } from './route.ts';
import { CLIENT_STATS, LENGTHS } from '../views/stats.ts';
import { totalsSeenBy } from '../views/totals.ts';
import { NODE } from '../views/views.ts';
import type { Json } from '../../model/clients.ts';
import { VISIBLE } from './rights.ts';

export const PATTERNS = { configure: text, write: text, read: text };

/** Routes to list, get, create and delete virtual hosts. */
export function vhostRoutes(api: Api): readonly Route[] {
  return [
    route('GET', 'vhosts', VISIBLE, (call) => ({
      body: paged(api.vhosts(call.identity).map(vhostView(api, call, { isList: true })), call.query),
    })),
    route('GET', 'vhosts/:', VISIBLE, (call) => ({
      body: vhostView(api, call, { isList: false })(api.vhost(call.parameters[0], call.identity)),
    })),
    adminRoute('PUT', 'vhosts/:', async (call) => {
      const [name = ''] = call.parameters;
      const known = api.context.topology.vhosts.known(name) !== undefined;
      const isTracing = api.context.topology.vhosts.known(name)?.tracer !== undefined;
      const { tracing } = read(call.body, { tracing: flagOr(isTracing) });
      // As in RabbitMQ, only an import and the routes below change the protection.
      const about = aboutOf(api, call.body, { setsProtection: false });
      const vhost = await keepVhost(api, call, { name, ...about });
      vhost.tracer = tracing ? (vhost.tracer ?? new Firehose(api.context, vhost, call.identity)) : undefined;
      if (tracing !== isTracing) await api.context.topology.vhosts.shareTracing(vhost);
      return { status: known ? 204 : 201 };
    }),
    adminRoute('DELETE', 'vhosts/:', (call) => removeVhost(api, call)),
    adminRoute('POST', 'vhosts/:/deletion/protection', (call) => setProtection(api, call, true)),
    adminRoute('DELETE', 'vhosts/:/deletion/protection', (call) => setProtection(api, call, false)),
  ];
}

async function setProtection(api: Api, call: ApiCall, isProtectedFromDeletion: boolean): Promise<ApiAnswer> {
  const { name } = api.vhost(call.parameters[0], call.identity);
  await keepVhost(api, call, { name, isProtectedFromDeletion });
  return {};
}

function metadataOf({ context }: Api, name: string): VhostMetadata {
  return context.topology.vhosts.about(name);
}

/** Routes to list, get, set and delete the permissions of users in virtual hosts. */
export function permissionRoutes(api: Api): readonly Route[] {
  const { users } = api;
  const permissions = (
    call: ApiCall,
    filter: (of: { readonly user: string; readonly vhost: string }) => boolean,
  ): ApiAnswer => ({
    body: listedPermissions(
      permissionsSeenBy(api, call)
        .filter(filter)
        .map((record) => ({ ...record })),
      call.query,
    ),
  });
  return [
    adminRoute('GET', 'permissions', (call) => permissions(call, () => true)),
    adminRoute('GET', 'users/:/permissions', (call) =>
      permissions(call, ({ user }) => user === call.parameters[0]),
    ),
    adminRoute('GET', 'vhosts/:/permissions', (call) =>
      permissions(call, ({ vhost }) => vhost === call.parameters[0]),
    ),
    adminRoute('GET', 'permissions/:/:', (call) => {
      const [vhost, user] = call.parameters;
      const found = permissionsSeenBy(api, call).find(
        (record) => record.user === user && record.vhost === vhost,
      );
      if (found === undefined) throw notFound();
      return { body: found };
    }),
    adminRoute('PUT', 'permissions/:/:', async (call) => {
      const [vhost = '', user = ''] = call.parameters;
      api.vhost(vhost, call.identity);
      requireGrantable(api, call, user);
      await users.putPermission({ user, vhost, ...read(call.body, PATTERNS) });
      return { status: 201 };
    }),
    adminRoute('DELETE', 'permissions/:/:', async (call) => {
      const [vhost = '', user = ''] = call.parameters;
      requireRevocable(api, call, user);
      await users.removePermission(user, vhost);
      return {};
    }),
  ];
}

/** The metadata of a virtual host in a request or a definitions file: in the object itself, or under `metadata`. */
export function aboutOf(api: Api, values: Table, { setsProtection = true } = {}): VhostMetadata {
  const given = { ...(isObject(values['metadata']) ? values['metadata'] : {}), ...values };
  if (!setsProtection) api.warnIgnored(given, 'protected_from_deletion');
  // RabbitMQ's tools send `undefined` for no type, and before 3.12 they call the field `defaultqueuetype`.
  const { defaultqueuetype } = read(given, { defaultqueuetype: textOr('') });
  const type = read(given, { default_queue_type: textOr(defaultqueuetype) }).default_queue_type;
  const defaultQueueType = QUEUE_TYPES.find((one) => one === type);
  if (defaultQueueType === undefined && type !== '' && type !== 'undefined')
    throw badRequest('invalid_queue_type');
  return {
    ...(('description' in given || 'tags' in given) &&
      read(given, { description: textOr(''), tags: tagList })),
    ...(defaultQueueType && { defaultQueueType }),
    ...(setsProtection &&
      'protected_from_deletion' in given && {
        isProtectedFromDeletion: read(given, { protected_from_deletion: flagOr(false) })
          .protected_from_deletion,
      }),
  };
}

/** The metadata of a virtual host, with the API's field names. */
export function aboutJson({
  description = '',
  tags = [],
  defaultQueueType,
  isProtectedFromDeletion,
}: VhostMetadata): Json {
  return {
    description,
    tags: [...tags],
    ...(defaultQueueType && { default_queue_type: defaultQueueType }),
    ...(isProtectedFromDeletion !== undefined && { protected_from_deletion: isProtectedFromDeletion }),
  };
}

function vhostView(api: Api, call: ApiCall, options: { isList: boolean }): (vhost: Vhost) => Json {
  const { statistics } = api.viewsFor(call.query, options);
  const totalsOf = totalsSeenBy(api, call.identity);
  return (vhost) => {
    const about = api.context.topology.vhosts.about(vhost.name);
    const totals = totalsOf(vhost);
    return {
      name: vhost.name,
      default_queue_type: api.context.config.defaultQueueType,
      protected_from_deletion: false,
      ...aboutJson(about),
      metadata: aboutJson(about),
      tracing: vhost.tracer !== undefined,
      cluster_state: { [NODE]: 'running' },
      ...statistics.show(totals, LENGTHS, 'lengths'),
      message_stats: statistics.show(totals, CLIENT_STATS, 'msg_rates'),
    };
  };
}

async function removeVhost(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const vhost = api.vhost(call.parameters[0], call.identity);
  if (vhost.name === '/') throw badRequest("vhost '/' cannot be removed");
  if (metadataOf(api, vhost.name).isProtectedFromDeletion === true)
    throw new HttpError(
      412,
      'precondition_failed',
      `Refusing to delete virtual host '${vhost.name}' because it is protected from deletion`,
    );
  const clients = (await api.clients()).filter((one) => one.vhost === vhost.name);
  await Promise.all(clients.map((one) => one.close(`vhost '${vhost.name}' is deleted`)));
  const shovels = shovelsOf(api.context, vhost.name);
  await Promise.all(shovels.map(({ name }) => removeShovel(api.context, resourceKey(vhost.name, name))));
  await api.context.topology.deleteVhost(vhost);
  await api.context.limits.put('vhost', vhost.name, {});
  for (const { user } of api.users.permissions.filter((one) => one.vhost === vhost.name)) {
    await api.users.removePermission(user, vhost.name);
  }
  await api.users.topics.removeAll((one) => one.vhost === vhost.name);
  return {};
}
