import { aclsOf, ANY_ACL, CLUSTER, namesOf, operationNamed, type ShownAcl } from '../access/acl.ts';
import type { AclDefinition, Operation, ResourceType } from '../access/config.ts';
import type { ToolClient } from './client.ts';
import { actionOf, check, CONNECTION, FLAG, TEXT, TEXTS, parseOptions, type ToolContext } from './options.ts';

const OPTIONS = {
  ...CONNECTION,
  add: FLAG,
  remove: FLAG,
  list: FLAG,
  topic: TEXTS,
  group: TEXTS,
  'transactional-id': TEXTS,
  cluster: FLAG,
  'resource-pattern-type': TEXT,
  'allow-principal': TEXTS,
  'deny-principal': TEXTS,
  'allow-host': TEXTS,
  'deny-host': TEXTS,
  principal: TEXTS,
  operation: TEXTS,
  producer: FLAG,
  consumer: FLAG,
  idempotent: FLAG,
  force: FLAG,
} as const;

type Options = ReturnType<typeof parseOptions<{ options: typeof OPTIONS }>>['values'];
type Resource = Pick<AclDefinition, 'resourceType' | 'resourceName' | 'patternType'>;

/** The operations that `--producer` and `--consumer` stand for. */
const ROLES: Readonly<Record<'producer' | 'consumer', Partial<Record<ResourceType, readonly Operation[]>>>> =
  {
    producer: { topic: ['Write', 'Describe', 'Create'], transaction: ['Write', 'Describe'] },
    consumer: { topic: ['Read', 'Describe'], group: ['Read'] },
  };

/** The common uses of `kafka-acls`. */
export async function kafkaAcls(args: string[], { connect, print }: ToolContext): Promise<void> {
  // Scripts often name the cluster after --cluster, and Kafka's tool ignores that.
  const known = args.filter((word, i) => word !== CLUSTER.name || args[i - 1] !== '--cluster');
  const options = parseOptions({ args: known, options: OPTIONS }).values;
  const action = actionOf(options, ['add', 'remove', 'list']);
  const resources = resourcesOf(options);
  if (action === 'list') return list(await connect(options), resources, options.principal, print);

  const acls = resources.flatMap((resource) => definitionsOf(resource, options)).flatMap(aclsOf);
  if (acls.length === 0)
    throw new Error(`--${action} needs a resource, and --allow-principal or --deny-principal`);
  if (action === 'remove' && options.force !== true)
    throw new Error('--remove needs --force, because the stand-in asks no questions');
  const client = await connect(options);
  if (action === 'add') check((await client.call('CreateAcls', 2, { creations: acls })).results);
  else {
    const filters = acls.map((acl) => ({
      resourceTypeFilter: acl.resourceType,
      resourceNameFilter: acl.resourceName,
      patternTypeFilter: acl.resourcePatternType,
      principalFilter: acl.principal,
      hostFilter: acl.host,
      operation: acl.operation,
      permissionType: acl.permissionType,
    }));
    const { filterResults } = await client.call('DeleteAcls', 2, { filters });
    check(filterResults.flatMap((result) => [result, ...result.matchingAcls]));
  }
  const changed = acls.map((acl) => ({ ...acl, patternType: acl.resourcePatternType }));
  printAcls(action === 'add' ? 'Adding ACLs for' : 'Removing ACLs from', changed, print);
}

function resourcesOf(options: Options): readonly Resource[] {
  const patternType = options['resource-pattern-type']?.toLowerCase() ?? 'literal';
  if (patternType !== 'literal' && patternType !== 'prefixed')
    throw new Error("Polymq's dev image supports only the pattern types literal and prefixed");
  const named = (resourceType: ResourceType, names: readonly string[] = []): Resource[] =>
    names.map((name) => ({ resourceType, resourceName: name.trim(), patternType }));
  const hasCluster = options.cluster === true || options.idempotent === true;
  return [
    ...named('topic', options.topic),
    ...named('group', options.group),
    ...named('transaction', options['transactional-id']),
    ...(hasCluster ? [{ resourceType: 'cluster', resourceName: CLUSTER.name } as const] : []),
  ];
}

function definitionsOf(resource: Resource, options: Options): readonly AclDefinition[] {
  const operations = operationsOf(resource.resourceType, options);
  return (['deny', 'allow'] as const).flatMap((permission) =>
    (options[`${permission}-principal`] ?? []).flatMap((principal) =>
      (options[`${permission}-host`] ?? ['*']).map((host) => ({
        ...resource,
        principal: principal.trim(),
        host,
        [permission]: operations,
      })),
    ),
  );
}

function operationsOf(type: ResourceType, options: Options): readonly Operation[] {
  const roles = (['producer', 'consumer'] as const).filter((role) => options[role]);
  if (roles.length === 0)
    return (options.operation ?? ['All']).map((name) => {
      const operation = operationNamed(name);
      if (operation === undefined) throw new Error(`'${name}' is none of Kafka's operations`);
      return operation;
    });
  if (options.operation !== undefined) throw new Error(`--${roles[0]} cannot be used with --operation`);
  if (options.topic === undefined || (options.consumer === true && options.group === undefined))
    throw new Error('--producer needs --topic, and --consumer needs --topic and --group');
  if (type === 'cluster' && options.idempotent === true) return ['IdempotentWrite'];
  const operations = [...new Set(roles.flatMap((role) => ROLES[role][type] ?? []))];
  if (operations.length === 0) throw new Error(`--${roles.join(' and --')} gives no ACL for a ${type}`);
  return operations;
}

async function list(
  client: ToolClient,
  resources: readonly Resource[],
  principals: readonly string[] | undefined,
  print: ToolContext['print'],
): Promise<void> {
  const answer = await client.call('DescribeAcls', 2, ANY_ACL);
  check([answer]);
  const isWanted = (acl: ShownAcl): boolean =>
    resources.length === 0 ||
    resources.some(
      ({ resourceType, resourceName, patternType = 'literal' }) =>
        resourceType === namesOf(acl).type &&
        resourceName === acl.resourceName &&
        patternType === namesOf(acl).pattern,
    );
  const acls = answer.resources
    .flatMap((resource) => resource.acls.map((acl) => ({ ...resource, ...acl })))
    .filter((acl) => isWanted(acl) && (principals?.includes(acl.principal) ?? true));
  printAcls('Current ACLs for', acls, print);
}

function printAcls(heading: string, acls: readonly ShownAcl[], print: ToolContext['print']): void {
  const constant = (name: string): string => name.replace(/(?<=[a-z])(?=[A-Z])|-/g, '_').toUpperCase();
  const byResource = new Map<string, string[]>();
  for (const acl of acls) {
    const { type, pattern, operation, permission } = namesOf(acl);
    const typeName = type === 'transaction' ? 'TRANSACTIONAL_ID' : constant(type);
    const resource = `ResourcePattern(resourceType=${typeName}, name=${acl.resourceName}, patternType=${constant(pattern)})`;
    const line = `\t(principal=${acl.principal}, host=${acl.host}, operation=${constant(operation)}, permissionType=${constant(permission)})`;
    byResource.getOrInsert(resource, []).push(line);
  }
  for (const [resource, lines] of byResource)
    print(`${heading} resource \`${resource}\`:\n${lines.join('\n')}\n`);
}
