// Chooses the part of RabbitMQ's definitions that goes to Polymq.
import { stringifyExactJson, withLongIntegers } from '../../../../base/exact-json.js';
import { isObject } from '../../../../base/json.js';
import type { Table } from '../../../../input/schemas/read.js';
import { entriesOf, readText } from '../../management/definitions/entries.js';
import { SHOVEL_COMPONENT } from '../../model/shovels.js';
import { resourceKey } from '../../topology/records.js';
import { MIGRATION_LIMITS } from '../limits.js';
import { labelOf, type MigratedUser } from '../steps.js';
import { CATCH_PREFIX } from './catch-queue.js';
import type { SourceQueue } from './source-api.js';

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

export interface Selection {
  readonly definitions: Definitions;
  readonly skipped: readonly string[];
}

/** `queues` are those that move, by `resourceKey`. Entries in `imported`, which has their JSON, are left out. */
export function selectDefinitions(
  file: Table,
  queues: ReadonlyMap<string, SourceQueue>,
  imported: ReadonlySet<string>,
): Selection {
  const sections = Object.fromEntries(SECTIONS.map((section) => [section, entriesOf(file, section)]));
  const definitions = { ...sections, rabbit_version: file['rabbit_version'] } as Definitions;
  const queueOf = (entry: Table, field: string) =>
    queues.get(resourceKey(readText(entry, 'vhost'), readText(entry, field)));
  const skipped = definitions.parameters.filter((one) => !isPortable(one)).map(describeParameter);
  definitions.parameters = definitions.parameters.filter(isPortable).sort(strongestFirst);
  definitions.policies = definitions.policies
    .filter((one) => !readText(one, 'name').startsWith(CATCH_PREFIX))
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
  for (const section of SECTIONS)
    definitions[section] = definitions[section].filter((one) => !imported.has(JSON.stringify(one)));
  return { definitions, skipped };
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

/** A shovel to or from another host would compete with the one in RabbitMQ, or close a circle. Its URIs also have passwords. */
function isPortable({ component, value }: Table): boolean {
  if (component !== SHOVEL_COMPONENT || !isObject(value)) return OWN_COMPONENTS.includes(component);
  const isLasting = (value['src-delete-after'] ?? value['delete-after'] ?? 'never') === 'never';
  return (
    isLasting &&
    [value['src-uri'], value['dest-uri']].flat().every((uri) => /^amqp:\/\/(\/[^@?]*)?$/.test(String(uri)))
  );
}

function describeParameter(entry: Table): string {
  const component = readText(entry, 'component');
  const label = labelOf({ vhost: readText(entry, 'vhost'), name: readText(entry, 'name') }, component);
  return component === SHOVEL_COMPONENT
    ? `${label}: it keeps running in RabbitMQ. If you still need it afterwards, create it in Polymq`
    : `${label}: Polymq lacks this plug-in`;
}
