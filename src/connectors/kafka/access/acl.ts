/** Converts between the ACLs of Kafka's requests and the broker's stored rules. */
import { ACCESSES, type Access } from '../../../core/access/resource.ts';
import { WILDCARD, type NamedResource, type StoredRule } from '../../kit/access/stored-access.ts';
import { encodeId } from '../topics/names.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type {
  CreateAclsRequestAclCreation as Acl,
  DescribeAclsRequest as Filter,
} from '../wire/gen/messages.ts';
import {
  OPERATIONS,
  RESOURCE_TYPES as TYPES,
  type AclDefinition,
  type Operation,
  type ResourceType,
} from './config.ts';

/** In each of Kafka's enumerations, 0 is unknown, 1 matches any value in a filter, and the real values begin at 2. */
const ANY = 1;
const FIRST = 2;
const MATCH = 2;
const LITERAL = 3;
const PREFIXED = 4;
const DENY = 2;
const ALLOW = 3;

export const USER_PREFIX = 'User:';
export const CLUSTER: NamedResource = { type: 'cluster', name: 'kafka-cluster' };
/** For a resource's name in its encoded form, and for a principal. */
const ACL_NAME_CHARS_MAX = 1_024;

/** The right with which a client of another protocol could do what the operation does. */
const RIGHTS: Readonly<Record<string, Partial<Record<Operation, Access>>>> = {
  topic: {
    Read: 'read',
    Write: 'write',
    Create: 'manage',
    Delete: 'manage',
    Alter: 'manage',
    AlterConfigs: 'manage',
  },
  group: { Read: 'read', Delete: 'read', AlterConfigs: 'manage' },
};

export function operationCode(operation: string): number {
  return OPERATIONS.indexOf(operation as Operation) + FIRST;
}

/** Kafka's tools and providers write `DescribeConfigs`, `DESCRIBE_CONFIGS` or `describeconfigs`. */
export function operationNamed(name: string): Operation | undefined {
  const plain = name.trim().replaceAll('_', '').toLowerCase();
  return OPERATIONS.find((operation) => operation.toLowerCase() === plain);
}

/** A definition's ACLs as a request has them, with the denials first. */
export function aclsOf(definition: AclDefinition): Acl[] {
  const { principal, resourceType, resourceName, patternType, host = WILDCARD } = definition;
  const each = (permissionType: number, operations: readonly Operation[] = []): Acl[] =>
    operations.map((operation) => ({
      resourceType: TYPES.indexOf(resourceType) + FIRST,
      resourceName,
      resourcePatternType: patternType === 'prefixed' ? PREFIXED : LITERAL,
      principal,
      host,
      operation: operationCode(operation),
      permissionType,
    }));
  return [...each(DENY, definition.deny), ...each(ALLOW, definition.allow)];
}

export function invalid(message: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, message);
}

/** Throws INVALID_REQUEST. */
export function ruleOf(acl: Acl): StoredRule {
  const { resourceName: name, resourcePatternType: pattern, principal, host, permissionType } = acl;
  const type = TYPES[acl.resourceType - FIRST];
  const operation = OPERATIONS[acl.operation - FIRST];
  if (
    type === undefined ||
    operation === undefined ||
    ![LITERAL, PREFIXED].includes(pattern) ||
    ![DENY, ALLOW].includes(permissionType)
  )
    throw invalid('An ACL needs a specific resource type, pattern type, operation and permission.');
  if (name === '' || Math.max(encodeId(name).length, principal.length) > ACL_NAME_CHARS_MAX)
    throw invalid(`An ACL's resource name and principal have 1 to ${ACL_NAME_CHARS_MAX} characters.`);
  if (type === CLUSTER.type && name !== CLUSTER.name)
    throw invalid(`The cluster's name in ACLs is ${CLUSTER.name}.`);
  const isAllowed = permissionType === ALLOW;
  const covered = ACCESSES.filter((access) => operation === 'All' || RIGHTS[type]?.[operation] === access);
  return {
    type,
    name,
    isPrefix: pattern === PREFIXED,
    user: userOf(principal),
    host,
    operation,
    isAllowed,
    denies: isAllowed ? [] : covered,
  };
}

/** Refuses a principal that no client could have. */
function userOf(principal: string): string {
  const user = principal.slice(USER_PREFIX.length);
  if (!principal.startsWith(USER_PREFIX) || user.startsWith('group:'))
    throw invalid('The principal must be User:NAME or User:*. ACLs do not apply to groups of users.');
  if (/(^|,)\s*CN=/.test(user))
    throw invalid(
      "A certificate's principal is its common name alone. Write User:alice in place of User:CN=alice.",
    );
  return user;
}

/** Responses call the pattern type `patternType`. */
export type ShownAcl = Omit<Acl, 'resourcePatternType'> & { patternType: number };

export function aclOf({ type, name, isPrefix, user, host, operation, isAllowed }: StoredRule): ShownAcl {
  return {
    resourceType: TYPES.indexOf(type as ResourceType) + FIRST,
    resourceName: name,
    patternType: isPrefix ? PREFIXED : LITERAL,
    principal: USER_PREFIX + user,
    host,
    operation: operationCode(operation),
    permissionType: isAllowed ? ALLOW : DENY,
  };
}

/** The words for an ACL's codes. */
export function namesOf(acl: ShownAcl): Record<'type' | 'pattern' | 'operation' | 'permission', string> {
  return {
    type: TYPES[acl.resourceType - FIRST] ?? 'unknown',
    pattern: acl.patternType === PREFIXED ? 'prefixed' : 'literal',
    operation: OPERATIONS[acl.operation - FIRST] ?? 'Unknown',
    permission: acl.permissionType === ALLOW ? 'allow' : 'deny',
  };
}

/** The filter that matches every ACL. */
export const ANY_ACL: Filter = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};

/** For the audit log. */
export function formatRule({ type, name, isPrefix, user, host, operation, isAllowed }: StoredRule): string {
  return `${isAllowed ? 'allow' : 'deny'} ${user} from ${host} ${operation} on ${type} ${isPrefix ? 'prefix ' : ''}${name}`;
}

/** Throws INVALID_REQUEST. */
export function compileFilter(filter: Filter): (rule: StoredRule) => boolean {
  const {
    resourceTypeFilter: type,
    patternTypeFilter: pattern,
    resourceNameFilter: name,
    operation,
    permissionType,
  } = filter;
  const isInRange =
    type < FIRST + TYPES.length &&
    operation < FIRST + OPERATIONS.length &&
    pattern <= PREFIXED &&
    permissionType <= ALLOW;
  if (!isInRange || Math.min(type, operation, pattern, permissionType) < ANY)
    throw invalid('The filter has an unknown resource type, pattern type, operation or permission.');
  const accepts = (wanted: number | string | null, value: number | string): boolean =>
    wanted === ANY || wanted === null || wanted === value;
  return (rule) => {
    const acl = aclOf(rule);
    return (
      accepts(type, acl.resourceType) &&
      (pattern === MATCH
        ? name === null || covers(rule, name)
        : accepts(pattern, acl.patternType) && accepts(name, rule.name)) &&
      accepts(filter.principalFilter, acl.principal) &&
      accepts(filter.hostFilter, acl.host) &&
      accepts(operation, acl.operation) &&
      accepts(permissionType, acl.permissionType)
    );
  };
}

function covers(rule: StoredRule, name: string): boolean {
  return rule.isPrefix ? name.startsWith(rule.name) : rule.name === name || rule.name === WILDCARD;
}
