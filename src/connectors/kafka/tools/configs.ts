import { randomBytes } from 'node:crypto';
import { SCRAM_ITERATIONS } from '../../kit/access/secrets.ts';
import type { ToolClient } from './client.ts';
import { SALT_BYTES, saltedPasswordOf, SCRAM_HASHES } from './login.ts';
import { actionOf, check, CONNECTION, FLAG, TEXT, TEXTS, parseOptions, type ToolContext } from './options.ts';

const OPTIONS = {
  ...CONNECTION,
  alter: FLAG,
  describe: FLAG,
  'entity-type': TEXTS,
  'entity-name': TEXTS,
  'entity-default': { ...FLAG, multiple: true },
  topic: TEXT,
  group: TEXT,
  user: TEXT,
  client: TEXT,
  'user-defaults': FLAG,
  'client-defaults': FLAG,
  'add-config': TEXTS,
  'delete-config': TEXTS,
} as const;

/** Kafka's codes for the resource, and for the source of a setting that the resource has for itself. */
const CONFIG_RESOURCES = {
  topics: { resourceType: 2, ownSource: 1 },
  groups: { resourceType: 32, ownSource: 8 },
} as const;
const QUOTA_ENTITIES: Readonly<Record<string, string>> = { users: 'user', clients: 'client-id' };
/** In the order of Kafka's numbers, which begin at 1. */
const MECHANISMS = [...SCRAM_HASHES.keys()];
const [SET, DELETE] = [0, 1];
const [EXACT, DEFAULT, ANY] = [0, 1, 2];
/** `name=value` or `name=[value,with,commas]`. */
const PAIR = /\s*([^=,\s]+)\s*=\s*(?:\[([^\]]*)\]|([^,]*?))\s*(?:,|$)/gy;

interface Entity {
  readonly type: string;
  /** `null` for the default, and undefined for all. */
  readonly name: string | null | undefined;
}
/** An undefined value deletes the setting. */
type Changes = readonly (readonly [name: string, value: string | undefined])[];
type Print = ToolContext['print'];

/** The common uses of `kafka-configs`: the settings of topics and groups, SCRAM users, and quotas. */
export async function kafkaConfigs(args: string[], { connect, print }: ToolContext): Promise<void> {
  const { values: options, tokens } = parseOptions({ args, options: OPTIONS, tokens: true });
  const action = actionOf(options, ['alter', 'describe']);
  const entities = entitiesOf(tokens.flatMap((token) => (token.kind === 'option' ? token : [])));
  const changes: Changes = [
    ...(options['add-config'] ?? []).flatMap(pairsOf),
    ...(options['delete-config'] ?? []).flatMap((names) =>
      names.split(',').map((name) => [name.trim(), undefined] as const),
    ),
  ];
  if (changes.length > 0 !== (action === 'alter'))
    throw new Error('--alter needs --add-config or --delete-config, and --describe takes neither');
  const [first, ...others] = entities;
  if ((first?.type === 'topics' || first?.type === 'groups') && others.length === 0) {
    const { type, name } = first;
    if (typeof name !== 'string') throw new Error(`--entity-type ${type} needs --entity-name`);
    const client = await connect(options);
    if (action === 'describe') {
      const lines = (await ownConfigs(client, type, name)).map((pair) => `  ${pair}`);
      print([`Dynamic configs for ${type.slice(0, -1)} ${name} are:`, ...lines].join('\n'));
      return;
    }
    await alterConfigs(client, type, name, changes);
  } else if (first === undefined || entities.some(({ type }) => !Object.hasOwn(QUOTA_ENTITIES, type)))
    throw new Error("Polymq's dev image supports a topic, a group, or users and clients as the entity");
  else if (action === 'describe') return describeClients(await connect(options), entities, print);
  else if (entities.some(({ name }) => name === undefined))
    throw new Error('--alter needs --entity-name or --entity-default for each --entity-type');
  else await alterClients(await connect(options), entities, changes);
  print(`Completed updating config for ${entities.map(labelOf).join(', ')}.`);
}

/** As in Kafka's tool, the nth name or default belongs to the nth type. */
function entitiesOf(options: readonly { name: string; value: string | undefined }[]): readonly Entity[] {
  const names = options.filter(({ name }) => name === 'entity-name' || name === 'entity-default');
  const types = options.filter(({ name }) => name === 'entity-type');
  if (names.length > types.length) throw new Error('Each entity name needs an --entity-type');
  return [
    ...types.map(({ value = '' }, i) => ({ type: value, name: names[i] && (names[i].value ?? null) })),
    ...options.flatMap(({ name, value }) => {
      const [, type] = /^(topic|group|user|client)(-defaults)?$/.exec(name) ?? [];
      return type === undefined ? [] : { type: `${type}s`, name: value ?? null };
    }),
  ];
}

function labelOf({ type, name }: Entity): string {
  return name === null ? `the default ${type.slice(0, -1)}` : `${type.slice(0, -1)} ${name ?? ''}`;
}

function pairsOf(text: string): (readonly [name: string, value: string])[] {
  const pairs = [...text.matchAll(PAIR)];
  // The text may hold a password, so the error does not repeat it.
  if (pairs.length === 0 || pairs.map(([whole]) => whole).join('') !== text)
    throw new Error('--add-config must have the form name=value,name=[value,value]');
  return pairs.map(([, name = '', inBrackets, plain = '']) => [name, inBrackets ?? plain]);
}

/** The settings that a topic or a group has for itself, each as `name=value`. */
export async function ownConfigs(
  client: ToolClient,
  type: keyof typeof CONFIG_RESOURCES,
  resourceName: string,
): Promise<readonly string[]> {
  const { resourceType, ownSource } = CONFIG_RESOURCES[type];
  const resources = [{ resourceType, resourceName, configurationKeys: null }];
  const { results } = await client.call('DescribeConfigs', 2, { resources });
  check(results);
  return results
    .flatMap(({ configs }) => configs.filter(({ configSource }) => configSource === ownSource))
    .map(({ name, value }) => `${name}=${value ?? ''}`);
}

async function alterConfigs(
  client: ToolClient,
  type: keyof typeof CONFIG_RESOURCES,
  resourceName: string,
  changes: Changes,
): Promise<void> {
  const configs = changes.map(([name, value = null]) => ({
    name,
    value,
    configOperation: value === null ? DELETE : SET,
  }));
  const resources = [{ resourceType: CONFIG_RESOURCES[type].resourceType, resourceName, configs }];
  check((await client.call('IncrementalAlterConfigs', 1, { resources })).responses);
}

async function alterClients(
  client: ToolClient,
  entities: readonly Entity[],
  changes: Changes,
): Promise<void> {
  const credentials = changes.filter(([key]) => SCRAM_HASHES.has(key));
  const { type, name } = entities[0] ?? {};
  if (credentials.length > 0 && (entities.length > 1 || type !== 'users' || typeof name !== 'string'))
    throw new Error('A SCRAM credential belongs to one named user');
  // A request may name a user only once.
  for (const [mechanism, value] of credentials) await alterCredential(client, name ?? '', mechanism, value);
  const ops = changes
    .filter(([key]) => !SCRAM_HASHES.has(key))
    .map(([key, value]) => ({ key, value: Number(value ?? 0), remove: value === undefined }));
  if (ops.length === 0) return;
  const entity = entities.map((one) => ({
    entityType: QUOTA_ENTITIES[one.type] ?? '',
    entityName: one.name ?? null,
  }));
  check((await client.call('AlterClientQuotas', 1, { entries: [{ entity, ops }] })).entries);
}

async function alterCredential(
  client: ToolClient,
  name: string,
  mechanismName: string,
  value: string | undefined,
): Promise<void> {
  const mechanism = MECHANISMS.indexOf(mechanismName) + 1;
  if (value === undefined) {
    check((await client.call('AlterUserScramCredentials', 0, { deletions: [{ name, mechanism }] })).results);
    return;
  }
  const [, count = SCRAM_ITERATIONS, password] =
    /^(?:iterations=(\d{1,5}),)?password=(.+)$/.exec(value) ?? [];
  const hash = SCRAM_HASHES.get(mechanismName);
  if (password === undefined || hash === undefined)
    throw new Error(
      `Write the credential as ${mechanismName}=[iterations=N,password=TEXT], or without iterations`,
    );
  const [salt, iterations] = [randomBytes(SALT_BYTES), Number(count)];
  const saltedPassword = saltedPasswordOf(hash, password, salt, iterations);
  const upsertions = [{ name, mechanism, iterations, salt, saltedPassword }];
  check((await client.call('AlterUserScramCredentials', 0, { upsertions })).results);
}

async function describeClients(client: ToolClient, entities: readonly Entity[], print: Print): Promise<void> {
  const components = entities.map(({ type, name }) => ({
    entityType: QUOTA_ENTITIES[type] ?? '',
    matchType: typeof name === 'string' ? EXACT : name === null ? DEFAULT : ANY,
    match: name ?? null,
  }));
  const quotas = await client.call('DescribeClientQuotas', 1, { components, strict: true });
  check([quotas]);
  for (const { entity, values } of quotas.entries ?? []) {
    const labels = entity.map(({ entityType, entityName }) => {
      const word = entityType === 'user' ? 'user-principal' : entityType;
      return entityName === null ? `the default ${word}` : `${word} '${entityName}'`;
    });
    const rates = values.map(({ key, value }) => `${key}=${value}`);
    print(`Quota configs for ${labels.sort().reverse().join(', ')} are ${rates.join(', ')}`);
  }
  const { type, name } = entities[0] ?? {};
  if (entities.length > 1 || type !== 'users' || name === null) return;
  const users = await client.call('DescribeUserScramCredentials', 0, { users: null });
  check([users]);
  for (const { user, credentialInfos } of users.results.filter(({ user }) => user === (name ?? user))) {
    const infos = credentialInfos.map(
      (one) => `${MECHANISMS[one.mechanism - 1]}=iterations=${one.iterations}`,
    );
    print(`SCRAM credential configs for user-principal '${user}' are ${infos.join(', ')}`);
  }
}
