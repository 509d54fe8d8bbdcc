import { BrokerError } from '../../../../core/errors.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { isFromRabbitMq4, RABBITMQ_4_DEFAULTS } from '../../rabbitmq-versions.ts';
import type { Api } from '../../management/api.ts';
import { readDefinitions } from '../../management/definitions/definitions-file.ts';
import {
  importDefinitions,
  rehearseImport,
  type ImportFailure,
} from '../../management/definitions/definitions-import.ts';
import { entriesOf, readText } from '../../management/definitions/entries.ts';
import type { Caller } from '../../management/known-users.ts';
import { planOf } from '../../shovels/plan.ts';
import { SHOVEL_KIND, type ShovelRecord } from '../../model/shovels.ts';
import { type Answers, type Requests, entryId, labelOf, type MigratedUser, type Refusal } from '../steps.ts';
import { differencesOf } from './differences.ts';
import { reviewHeldMessages } from './held-messages.ts';
import { inSlices } from '../../../../base/slices.ts';
import { isDeepStrictEqual } from 'node:util';
import { globalParameters, parametersOf } from '../../management/routes/parameters.ts';
import { policiesOf } from '../../management/routes/policies.ts';
import { aboutOf } from '../../management/routes/vhosts.ts';
import { percentEncode } from '../../../../base/percent.ts';
import { ownBrokerOf } from '../../../../core/access/own-authority.ts';
import type { Change } from '../../../../core/registry/types.ts';
import { estateOf, factsOf } from './estate.ts';
import { upgradeQueues } from '../../topology/queue-upgrades.ts';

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

/** Has the name of each migrated user, and outlives that user. Its value lists the virtual hosts whose permissions have moved. `true` means all. */
const MIGRATED_KIND = 'amqp.migrated-user';

/** Says what an import would do, and changes nothing. */
export async function planImport(
  api: Api,
  caller: Caller,
  request: Requests['plan'],
): Promise<Answers['plan']> {
  await refuseOwnConnection(api, request.connection);
  const { values } = readDefinitions(Buffer.from(request.definitions));
  const { file, kept } = withoutExisting(api, values);
  const { skipped, failures, result } = await rehearseImport(api, caller, file);
  const differences = await differencesOf(api, result, values);
  if (isFromRabbitMq4(values))
    for (const vhost of entriesOf(values, 'vhosts'))
      result.context.topology.vhosts
        .known(readText(vhost, 'name'))
        ?.limitDeliveries(RABBITMQ_4_DEFAULTS.quorumDeliveryLimit);
  const held = await reviewHeldMessages(api, result, values);
  const migrated = migratedUsers(api);
  // A first run adds everything, so its counts say enough.
  const mayBeLaterRun = migrated.length > 0 || held.existing.length > 0;
  const refused = failures.map(refusalOf);
  const circles = shovelsInto(api, request.address);
  const estate = await estateOf(result, request.vhosts);
  return {
    conflicts: [...[...refused, ...held.endangered].map(({ reason }) => reason), ...circles],
    comparison: { estate, facts: factsOf(api), refused, endangered: held.endangered, circles },
    skipped: [...kept, ...skipped.map((one) => `${labelOf(one, one.kind)}: ${one.reason}`)],
    differences,
    existing: held.existing,
    users: describeAddedUsers(result, file),
    additions: mayBeLaterRun ? await describeAdditions(api, result, file) : [],
    migrated,
  };
}

function refusalOf({ section, item, message }: ImportFailure): Refusal {
  const [vhost = '/', name = ''] = [item['vhost'], item['name'] ?? item['user']].map((one) =>
    typeof one === 'string' ? one : undefined,
  );
  const reason = vhost === '/' ? message : `vhost '${vhost}', ${message}`;
  return { section, id: entryId(section, item), vhost, name, reason };
}

export async function importPart(
  api: Api,
  caller: Caller,
  { definitions }: Requests['import'],
): Promise<object> {
  const { values } = readDefinitions(Buffer.from(definitions));
  const { file } = withoutExisting(api, values);
  await importDefinitions(api, caller, file);
  await rememberUsers(api, values, namesIn(file));
  // An earlier import may have brought the same `guest`, without its restriction.
  const guest = entriesOf(values, 'users').some(({ name }) => name === 'guest') && api.users.user('guest');
  if (guest && api.users.needsPermissions('guest') && guest.imported !== 'secured')
    await api.users.putUser({ ...guest, imported: 'migrated' });
  if (isFromRabbitMq4(values)) await limitDeliveries(api, entriesOf(values, 'vhosts'));
  return {};
}

/** An argument would make the applications' declarations fail, and a policy would hide theirs. So the virtual host gets the default. */
async function limitDeliveries({ context }: Api, vhosts: readonly Table[]): Promise<void> {
  const { quorumDeliveryLimit } = RABBITMQ_4_DEFAULTS;
  for (const vhost of vhosts)
    await context.topology.vhosts.create(readText(vhost, 'name'), { quorumDeliveryLimit });
  if (vhosts.length > 0) await upgradeQueues(ownBrokerOf(context), context);
}

async function refuseOwnConnection(api: Api, name: string): Promise<void> {
  for (const { views } of await api.clients(undefined, { view: 'connection' })) {
    if (name !== '' && views[0]?.['user_provided_name'] === name)
      throw new BrokerError(
        'precondition',
        "The AMQP address leads to this Polymq itself. Give RabbitMQ's with --amqp.",
      );
  }
}

function shovelsInto({ context }: Api, address: string): readonly string[] {
  return context.broker.registry
    .list<ShovelRecord>(SHOVEL_KIND)
    .map(({ value }) => value)
    .filter(({ value }) =>
      planOf(value).destination.uris.some(
        ({ remote }) => remote && `${remote.host}:${remote.port}` === address,
      ),
    )
    .map(
      (shovel) =>
        `${labelOf(shovel, 'shovel')} in Polymq sends to this RabbitMQ, so messages could circle. Delete it`,
    );
}

/** Names the topology that an import adds. `file` has no policy or parameter that exists here, and `after` is the broker with `file` imported. */
async function describeAdditions(before: Api, after: Api, file: Table): Promise<readonly string[]> {
  const added: string[] = [];
  for (const planned of after.context.topology.vhosts.all) {
    const vhost = planned.name;
    const own = before.context.topology.vhosts.known(vhost);
    if (own === undefined) {
      added.push(`vhost '${vhost}', with its queues, exchanges and bindings`);
      continue;
    }
    await inSlices(planned.queues.keys(), (name) => {
      if (!own.queues.has(name)) added.push(labelOf({ vhost, name }));
    });
    await inSlices(planned.exchanges.keys(), (name) => {
      if (!own.exchanges.has(name)) added.push(labelOf({ vhost, name }, 'exchange'));
    });
    const bindings = [...planned.exchanges.keys()].flatMap((name) => [...planned.bindingsFrom(name)]);
    await inSlices(bindings, (binding) => {
      if (own.findBinding(binding) !== undefined) return;
      const to = labelOf({ vhost, name: binding.destination.name }, binding.destination.kind);
      added.push(`binding '${binding.routingKey}' from exchange '${binding.source}' to ${to}`);
    });
  }
  const label = (entry: Table, kind: string): string =>
    labelOf({ vhost: readText(entry, 'vhost'), name: readText(entry, 'name') }, kind);
  return [
    ...added,
    ...entriesOf(file, 'policies').map((one) => label(one, 'policy')),
    ...entriesOf(file, 'parameters').map((one) => label(one, readText(one, 'component'))),
  ];
}

/** A migration replaces nothing, so that a second run does not undo a change. `kept` describes the entries that differ here. */
function withoutExisting(api: Api, given: Table): { readonly file: Table; readonly kept: readonly string[] } {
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
      if (isGrant ? !users.has(entry['user']) || (own === undefined && isDue(api, entry)) : own === undefined)
        return true;
      const label = labelOf(
        { name: readText(entry, fields[0]), vhost: readText({ vhost: '/', ...entry }, 'vhost') },
        kind,
      );
      if (own === undefined || Object.keys(own).some((key) => !isDeepStrictEqual(own[key], entry[key])))
        kept.push(
          `${label}: ${whyKept(kind, isGrant)}${own === undefined ? '. Grant this one in the management API if it is needed' : ''}`,
        );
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

/** Whether a permission is of a user that a migration has created, in a virtual host that moves after that user. */
function isDue(api: Api, grant: Table): boolean {
  const moved = movedVhosts(api, readText(grant, 'user'));
  return typeof moved === 'object' && !moved.includes(readText(grant, 'vhost'));
}

/** `created` are the users that the import has added. One that Polymq had before never gets RabbitMQ's permissions. */
async function rememberUsers(api: Api, file: Table, created: readonly string[]): Promise<void> {
  const changes = namesIn(file).flatMap((name): Change | [] => {
    const before = movedVhosts(api, name);
    if (!api.users.needsPermissions(name) || before === true) return [];
    const entry = { do: 'put', kind: MIGRATED_KIND, key: percentEncode(name) } as const;
    if (before === undefined && !created.includes(name)) return { ...entry, value: true };
    const granted = api.users.permissions.filter(({ user }) => user === name).map(({ vhost }) => vhost);
    const value = [...new Set([...(before ?? []), ...granted])];
    return value.length === before?.length ? [] : { ...entry, value };
  });
  if (changes.length > 0) await ownBrokerOf(api.context).change(changes);
}

/** The users of `file` that were removed here after a migration had brought them. */
function removedUsers(api: Api, file: Table): ReadonlySet<string> {
  return new Set(
    namesIn(file).filter((name) => api.users.user(name) === undefined && wasMigrated(api, name)),
  );
}

function migratedUsers(api: Api): readonly MigratedUser[] {
  const byName = new Map<string, string[]>();
  for (const { name } of api.users.users) if (wasMigrated(api, name)) byName.set(name, []);
  for (const { user, vhost } of api.users.permissions) byName.get(user)?.push(vhost);
  return Array.from(byName, ([name, vhosts]) => ({ name, vhosts }));
}

/** `after` is the broker as the import of `file` would leave it. */
function describeAddedUsers(after: Api, file: Table): readonly string[] {
  return namesIn(file)
    .filter((name) => after.context.importedUsers.obstacle(name, undefined) === undefined)
    .flatMap((name) => after.users.user(name) ?? [])
    .map(({ name, tags }) => `'${name}'${tags.length > 0 ? ` (${tags.join(', ')})` : ''}`);
}

function wasMigrated(api: Api, name: string): boolean {
  return movedVhosts(api, name) !== undefined;
}

function movedVhosts({ context }: Api, user: string): readonly string[] | true | undefined {
  return context.broker.registry.get<readonly string[] | true>(MIGRATED_KIND, percentEncode(user))?.value;
}

function namesIn(file: Table): readonly string[] {
  return entriesOf(file, 'users').map((one) => readText(one, 'name'));
}
