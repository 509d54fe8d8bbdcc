// Chooses the part of RabbitMQ's definitions that goes to Polymq.
import { stringifyExactJson, withLongIntegers } from '../../../../../base/exact-json.ts';
import { isObject } from '../../../../../base/json.ts';
import type { Table } from '../../../../../input/schemas/read.ts';
import { entriesOf, readText } from '../../../management/definitions/entries.ts';
import { SHOVEL_COMPONENT } from '../../../model/shovels.ts';
import { resourceKey } from '../../../topology/records.ts';
import { MIGRATION_LIMITS } from '../../limits.ts';
import { labelOf, type MigratedUser } from '../../steps.ts';
import { isOwnPolicy } from '../own-queues.ts';
import type { SourceQueue } from '../source-fields.ts';
import { nameOf } from './source-estate.ts';
import { judgeShovel, type Choice } from './shovels.ts';

/** In the order of the import. A shovel, which is a parameter, must come after its queues. */
const TOPOLOGY = [
  'vhosts',
  'policies',
  'exchanges',
  'queues',
  'bindings',
  'parameters',
  'global_parameters',
] as const;
const GRANTS = ['permissions', 'topic_permissions'] as const;
const SECTIONS = [...TOPOLOGY, 'users', ...GRANTS] as const;
const OWN_COMPONENTS: readonly unknown[] = ['operator_policy', 'vhost-limits'];

export type Definitions = Record<(typeof SECTIONS)[number], readonly Table[]> & {
  readonly rabbit_version: unknown;
};

export interface Selected {
  readonly definitions: Definitions;
  readonly skipped: readonly string[];
}

export function without(file: Table, isLeftOut: (section: string, entry: Table) => boolean): Definitions {
  const sections = SECTIONS.map((section) => [
    section,
    entriesOf(file, section).filter((one) => !isLeftOut(section, one)),
  ]);
  return { ...Object.fromEntries(sections), rabbit_version: file['rabbit_version'] } as Definitions;
}

/** If that leaves out a virtual host, only the users with permissions in the others remain. */
export function inVhosts(file: Table, hasVhost: (vhost: string) => boolean): Definitions {
  const chosen = without(file, (section, entry) => {
    const vhost = entry[section === 'vhosts' ? 'name' : 'vhost'];
    return typeof vhost === 'string' && !hasVhost(vhost);
  });
  if (chosen.vhosts.length === entriesOf(file, 'vhosts').length) return chosen;
  const users = new Set(chosen.permissions.map(({ user }) => user));
  return { ...chosen, users: chosen.users.filter(({ name }) => users.has(name)) };
}

/** Entries in `imported`, which has their JSON, are left out. */
export function selectDefinitions(
  file: Definitions,
  choice: Choice,
  imported: ReadonlySet<string>,
): Selected {
  const definitions = { ...file };
  const queueOf = (entry: Table, field: string): SourceQueue | undefined =>
    choice.copied.get(resourceKey(readText(entry, 'vhost'), readText(entry, field)));
  const skipped = file.parameters
    .filter(({ component }) => component !== SHOVEL_COMPONENT && !OWN_COMPONENTS.includes(component))
    .map((one) => `${labelOf(nameOf(one), readText(one, 'component'))}: Polymq lacks this plug-in`);
  definitions.parameters = file.parameters
    .filter((one) =>
      one['component'] === SHOVEL_COMPONENT
        ? judgeShovel(one, choice) === 'copied'
        : OWN_COMPONENTS.includes(one['component']),
    )
    .sort(strongestFirst);
  definitions.policies = definitions.policies
    .filter((one) => !isOwnPolicy(readText(one, 'name')))
    .sort(strongestFirst);
  definitions.global_parameters = definitions.global_parameters.filter(
    ({ name }) => name !== 'internal_cluster_id',
  );
  definitions.bindings = definitions.bindings.filter(
    (one) => one['destination_type'] !== 'queue' || queueOf(one, 'destination'),
  );
  definitions.queues = definitions.queues.flatMap((entry) => {
    const type = queueOf(entry, 'name')?.type;
    const given = isObject(entry['arguments']) ? entry['arguments'] : {};
    // The default type may have changed since the queue was declared, or be another one in Polymq.
    return type === undefined
      ? []
      : { ...entry, arguments: withLongIntegers({ ...given, 'x-queue-type': type }, given) };
  });
  const fresh = without(definitions, (_section, entry) => imported.has(JSON.stringify(entry)));
  // A permission is imported with its user.
  const grantees = new Set(GRANTS.flatMap((grants) => fresh[grants].map(({ user }) => user)));
  const isFresh = new Set(fresh.users.map(({ name }) => name));
  fresh.users = file.users.filter(({ name }) => isFresh.has(name) || grantees.has(name));
  return { definitions: fresh, skipped };
}

/** Names the migrated users, and their permissions, that RabbitMQ's complete definitions lack. */
export function describeRevoked(file: Table, migrated: readonly MigratedUser[]): readonly string[] {
  const users = new Set(entriesOf(file, 'users').map(({ name }) => name));
  const permissions = new Set(
    entriesOf(file, 'permissions').map((one) => resourceKey(readText(one, 'vhost'), readText(one, 'user'))),
  );
  return migrated.flatMap(({ name, vhosts }) =>
    users.has(name)
      ? vhosts
          .filter((vhost) => !permissions.has(resourceKey(vhost, name)))
          .map((vhost) => labelOf({ vhost, name }, 'permission of'))
      : `user '${name}'`,
  );
}

export function entryTexts(definitions: Definitions): readonly string[] {
  return SECTIONS.flatMap((section) => definitions[section].map((one) => JSON.stringify(one)));
}

/** Files that are each imported well within the time of one request. A user and its permissions are in the same one. */
export function* partsOf(definitions: Definitions): Iterable<string> {
  for (const section of [...TOPOLOGY, 'users'] as const) {
    for (let at = 0; at < definitions[section].length; at += MIGRATION_LIMITS.definitions) {
      const entries = definitions[section].slice(at, at + MIGRATION_LIMITS.definitions);
      const part: Record<string, unknown> = {
        rabbit_version: definitions.rabbit_version,
        [section]: entries,
      };
      if (section === 'users')
        for (const grants of GRANTS)
          part[grants] = definitions[grants].filter(({ user }) => entries.some(({ name }) => name === user));
      yield stringifyExactJson(part);
    }
  }
}

/** A policy acts as soon as it is imported, so a weaker one that came first could drop messages. An operator policy has its priority in `value`. */
function strongestFirst(a: Table, b: Table): number {
  const priorityOf = ({ value, priority }: Table): number =>
    Number((isObject(value) ? value['priority'] : priority) ?? 0);
  return priorityOf(b) - priorityOf(a) || (readText(a, 'name') < readText(b, 'name') ? -1 : 1);
}
