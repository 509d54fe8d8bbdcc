import type { TopicPermissionRecord } from '../../access/topic-permissions.js';
import type { Api } from '../api.js';
import { notFound } from '../http-error.js';
import { read, text } from '../json-input.js';
import { knowsUser, requireChangeable } from '../known-users.js';
import { listedPermissions } from '../views/lists.js';
import { adminRoute, type ApiAnswer, type ApiCall, type Route } from './route.js';

export const TOPIC_PATTERNS = { exchange: text, write: text, read: text };

/** Routes to list, get, set and delete topic permissions. */
export function topicPermissionRoutes(api: Api): readonly Route[] {
  const { topics } = api.users;
  const list = (call: ApiCall, isMeant: (of: TopicPermissionRecord) => boolean): ApiAnswer => ({
    body: listedPermissions(
      topics.all.filter(isMeant).map((record) => ({ ...record })),
      call.query,
    ),
  });
  const isNamed =
    ([vhost, user]: readonly string[]) =>
    (of: TopicPermissionRecord): boolean =>
      of.vhost === vhost && of.user === user;
  return [
    adminRoute('GET', 'topic-permissions', (call) => list(call, () => true)),
    adminRoute('GET', 'users/:/topic-permissions', (call) =>
      list(call, ({ user }) => user === call.parameters[0]),
    ),
    adminRoute('GET', 'vhosts/:/topic-permissions', (call) =>
      list(call, ({ vhost }) => vhost === call.parameters[0]),
    ),
    adminRoute('GET', 'topic-permissions/:/:', (call) => {
      if (!topics.all.some(isNamed(call.parameters))) throw notFound();
      return list(call, isNamed(call.parameters));
    }),
    adminRoute('PUT', 'topic-permissions/:/:', async (call) => {
      const [vhost = '', user = ''] = call.parameters;
      api.vhost(vhost, call.identity);
      if (!knowsUser(api, call, user)) throw notFound();
      requireChangeable(api, call, user);
      await topics.put({ user, vhost, ...read(call.body, TOPIC_PATTERNS) });
      return { status: 201 };
    }),
    adminRoute('DELETE', 'topic-permissions/:/:', async (call) => {
      requireChangeable(api, call, call.parameters[1]);
      await topics.removeAll(isNamed(call.parameters));
      return {};
    }),
    adminRoute('DELETE', 'topic-permissions/:/:/:', async (call) => {
      requireChangeable(api, call, call.parameters[1]);
      const isMeant = isNamed(call.parameters);
      await topics.removeAll((of) => isMeant(of) && of.exchange === call.parameters[2]);
      return {};
    }),
  ];
}
