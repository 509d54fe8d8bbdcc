// Chooses the part of RabbitMQ's definitions that goes to Polymq.
import { unescape } from 'node:querystring';
import { stringifyExactJson, withLongIntegers } from '../../../../../base/exact-json.js';
import { isObject } from '../../../../../base/json.js';
import type { Table } from '../../../../../input/schemas/read.js';
import { entriesOf, readText } from '../../../management/definitions/entries.js';
import { SHOVEL_COMPONENT } from '../../../model/shovels.js';
import { resourceKey } from '../../../topology/records.js';
import { MIGRATION_LIMITS } from '../../limits.js';
import { keyOf, labelOf, type MigratedUser, type QueueName } from '../../steps.js';
import { CATCH_PREFIX } from '../catch-queue.js';
import type { SourceQueue } from '../source-api.js';
import { riskName, type Finding } from './findings.js';
import { nameOf } from './source-estate.js';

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
const OWN_COMPONENTS = ['operator_policy', 'vhost-limits'];

export type Definitions = Record<(typeof SECTIONS)[number], readonly Table[]> & {
  readonly rabbit_version: unknown;
};

export interface Selected {
  readonly definitions: Definitions;
  readonly skipped: readonly string[];
  readonly findings: readonly Finding[];
}

interface Choice {
  /** RabbitMQ's queues, and those of them that move, by `keyOf`. */
  readonly present: ReadonlyMap<string, SourceQueue>;
  readonly copied: ReadonlyMap<string, SourceQueue>;
  /** The JSON of the entries that are left out. */
  readonly imported: ReadonlySet<string>;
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

export function selectDefinitions(file: Definitions, choice: Choice): Selected {
  const definitions = { ...file };
  const queueOf = (entry: Table, field: string): SourceQueue | undefined =>
    choice.copied.get(resourceKey(readText(entry, 'vhost'), readText(entry, field)));
  const vhosts = new Set(file.vhosts.map(({ name }) => name));
  const skipped: string[] = [];
  const findings: Finding[] = [];
  definitions.parameters = file.parameters
    .filter((entry) => {
      const { text, risk } = whyStaying(entry, { ...choice, vhosts }) ?? {};
      if (text !== undefined && risk === undefined) skipped.push(text);
      if (text !== undefined && risk !== undefined) findings.push({ text, risk });
      return text === undefined;
    })
    .sort(strongestFirst);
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
  const fresh = without(definitions, (_section, entry) => choice.imported.has(JSON.stringify(entry)));
  // A permission is imported with its user.
  const grantees = new Set(GRANTS.flatMap((grants) => fresh[grants].map(({ user }) => user)));
  const isFresh = new Set(fresh.users.map(({ name }) => name));
  fresh.users = file.users.filter(({ name }) => isFresh.has(name) || grantees.has(name));
  return { definitions: fresh, skipped, findings };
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

/** Undefined if the parameter is copied. */
function whyStaying(
  entry: Table,
  choice: Choice & { readonly vhosts: ReadonlySet<unknown> },
): Finding | undefined {
  const { value } = entry;
  const component = readText(entry, 'component');
  const label = labelOf(nameOf(entry), component);
  if (component !== SHOVEL_COMPONENT || !isObject(value))
    return OWN_COMPONENTS.includes(component) ? undefined : { text: `${label}: Polymq lacks this plug-in` };
  const ends = (['src', 'dest'] as const).map((side) => localEndOf(value, side));
  const isLasting = (value['src-delete-after'] ?? value['delete-after'] ?? 'never') === 'never';
  // A stream is copied whole, so a shovel would read each message on both brokers.
  const readsStream = ends[0] !== undefined && choice.present.get(keyOf(ends[0]))?.type === 'stream';
  // One to or from another host would compete with the one in RabbitMQ, or close a circle. Its URIs also have passwords.
  if (!isLasting || readsStream || ends.includes(undefined)) {
    const text = `${label}: it keeps running in RabbitMQ`;
    return 'src-exchange' in value
      ? {
          text: `${text}, and misses what is published to its exchange in Polymq. Create it there before the publishers move`,
          risk: { name: riskName('shovel', nameOf(entry)), queues: [] },
        }
      : { text: `${text}. If you still need it afterwards, create it in Polymq` };
  }
  const isLeft = (end: QueueName | undefined): boolean =>
    end === undefined ||
    !choice.vhosts.has(end.vhost) ||
    (choice.present.has(keyOf(end)) && !choice.copied.has(keyOf(end)));
  return ends.some(isLeft)
    ? { text: `${label}: one of its ends stays in RabbitMQ. Move both in one run, before its publishers` }
    : undefined;
}

/** The virtual host and the queue of a shovel's end, if its URI has no host. The name is empty for an exchange. */
export function localEndOf(shovel: Table, side: 'src' | 'dest'): QueueName | undefined {
  const paths = [shovel[`${side}-uri`]].flat().map((uri) => /^amqp:\/\/(?:\/([^@?]*))?$/.exec(String(uri)));
  if (paths.includes(null)) return undefined;
  const queue = shovel[`${side}-queue`];
  return { vhost: unescape(paths[0]?.[1] || '/'), name: typeof queue === 'string' ? queue : '' };
}
