import { percentEncode } from '../../../../base/percent.js';
import { ownBrokerOf } from '../../../../core/access/own-authority.js';
import type { Change } from '../../../../core/registry/types.js';
import type { Table } from '../../../../input/schemas/read.js';
import type { Api } from '../../management/api.js';
import { entriesOf, readText } from '../../management/definitions/entries.js';
import type { MigratedUser } from '../steps.js';

/** Has the name of each migrated user, and outlives that user. */
const MIGRATED_KIND = 'amqp.migrated-user';

export async function rememberUsers(api: Api, file: Table): Promise<void> {
  const changes = namesIn(file)
    .filter((name) => api.users.needsPermissions(name) && !wasMigrated(api, name))
    .map((name): Change => ({ do: 'put', kind: MIGRATED_KIND, key: percentEncode(name), value: true }));
  if (changes.length > 0) await ownBrokerOf(api.context).change(changes);
}

/** The users of `file` that were removed here after a migration had brought them. */
export function removedUsers(api: Api, file: Table): ReadonlySet<string> {
  return new Set(
    namesIn(file).filter((name) => api.users.user(name) === undefined && wasMigrated(api, name)),
  );
}

export function migratedUsers(api: Api): readonly MigratedUser[] {
  const byName = new Map<string, string[]>();
  for (const { name } of api.users.users) if (wasMigrated(api, name)) byName.set(name, []);
  for (const { user, vhost } of api.users.permissions) byName.get(user)?.push(vhost);
  return Array.from(byName, ([name, vhosts]) => ({ name, vhosts }));
}

/** `after` is the broker as the import of `file` would leave it. */
export function describeAddedUsers(after: Api, file: Table): readonly string[] {
  return namesIn(file)
    .filter((name) => after.context.importedUsers.obstacle(name, undefined) === undefined)
    .flatMap((name) => after.users.user(name) ?? [])
    .map(({ name, tags }) => `'${name}'${tags.length > 0 ? ` (${tags.join(', ')})` : ''}`);
}

function wasMigrated({ context }: Api, name: string): boolean {
  return context.broker.registry.get(MIGRATED_KIND, percentEncode(name)) !== undefined;
}

function namesIn(file: Table): readonly string[] {
  return entriesOf(file, 'users').map((one) => readText(one, 'name'));
}
