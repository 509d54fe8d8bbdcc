import { isDeepStrictEqual } from 'node:util';
import type { Table } from '../../../../input/schemas/read.js';
import type { Api } from '../../management/api.js';
import { entriesOf, readText } from '../../management/definitions/entries.js';
import { globalParameters, parametersOf } from '../../management/routes/parameters.js';
import { policiesOf } from '../../management/routes/policies.js';
import { aboutOf } from '../../management/routes/vhosts.js';
import { labelOf } from '../steps.js';
import { removedUsers } from './users.js';

/** The sections whose entries an import would replace, with their name in the singular and the fields that identify an entry. */
const SECTIONS = {
  users: ['user', 'name'],
  permissions: ['permission of', 'user', 'vhost'],
  topic_permissions: ['topic permission of', 'user', 'vhost', 'exchange'],
  policies: ['policy', 'name', 'vhost'],
  parameters: ['parameter', 'name', 'vhost', 'component'],
  global_parameters: ['global parameter', 'name'],
} as const;

type Section = keyof typeof SECTIONS;

/** A migration replaces nothing, so that a second run does not undo a change. `kept` describes the entries that differ here. */
export function withoutExisting(
  api: Api,
  given: Table,
): { readonly file: Table; readonly kept: readonly string[] } {
  const existing = entriesHere(api);
  const users = new Set(existing.users.map(({ name }) => name));
  const removed = removedUsers(api, given);
  const kept = Array.from(
    removed,
    (name) =>
      `user '${name}': it was removed from Polymq after an earlier run. To bring it back, upload its definition or use \`polymq users add\``,
  );
  const file: Record<string, unknown> = { ...given };
  for (const [section, [kind, ...fields]] of Object.entries(SECTIONS)) {
    const keyOf = (entry: Table): string => JSON.stringify(fields.map((field) => entry[field]));
    const here = new Map(existing[section as Section].map((entry) => [keyOf(entry), entry]));
    file[section] = entriesOf(given, section).filter((entry) => {
      const own = here.get(keyOf(entry));
      const isGrant = fields[0] === 'user';
      if ((isGrant || section === 'users') && removed.has(readText(entry, fields[0]))) return false;
      if (isGrant ? !users.has(entry['user']) : own === undefined) return true;
      const label = labelOf(
        { name: readText(entry, fields[0]), vhost: readText({ vhost: '/', ...entry }, 'vhost') },
        kind,
      );
      if (own === undefined || Object.keys(own).some((key) => !isDeepStrictEqual(own[key], entry[key])))
        kept.push(`${label}: ${whyKept(kind, isGrant)}`);
      return false;
    });
  }
  file['vhosts'] = entriesOf(given, 'vhosts').filter((entry) => {
    const name = readText(entry, 'name');
    const own = api.context.topology.vhosts.about(name).defaultQueueType;
    if (own !== undefined && own !== (aboutOf(api, entry).defaultQueueType ?? 'classic'))
      kept.push(`the default queue type of vhost '${name}': it stays ${own} in Polymq`);
    return own === undefined;
  });
  return { file, kept };
}

function whyKept(kind: string, isGrant: boolean): string {
  return isGrant || kind === 'user'
    ? `Polymq already has this user, and keeps the ${isGrant ? 'permissions' : 'password'} that it has there`
    : `Polymq has another ${kind} of this name, which stays as it is`;
}

function entriesHere(api: Api): Readonly<Record<Section, readonly Table[]>> {
  const { topology, importedUsers } = api.context;
  return {
    users: api.users.users
      .filter(({ name }) => importedUsers.standing === 'open' || importedUsers.isAdmitted(name))
      .map(({ name, passwordHash }) => ({ name, password_hash: passwordHash })),
    permissions: api.users.permissions.map((one) => ({ ...one })),
    topic_permissions: api.users.topics.all.map((one) => ({ ...one })),
    policies: topology.vhosts.all.flatMap((vhost) => policiesOf(vhost, 'user')),
    parameters: topology.vhosts.all.flatMap((vhost) => parametersOf(api, vhost)),
    global_parameters: globalParameters(api),
  };
}
