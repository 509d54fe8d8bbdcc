import { AccessPolicy, type AccessRule, type Policy } from '../../../core/access/policy.ts';
import { ACCESSES, RESOURCE_KINDS, type Access } from '../../../core/access/resource.ts';
import { groupsOf, nameOf } from '../../../core/access/principal.ts';
import type { Rights } from '../../config/users.ts';
import { isGroupName } from '../groups.ts';
import { wildcardExpression } from '../../../connectors/kit/access/right-patterns.ts';

/** The cache of compiled rights is emptied at this size, because a provider can have any number of principals. */
const COMPILED_MAX = 20_000;

/** What the connectors add to the users' own rights. */
export interface ConnectorRights {
  /** The channels that belong to a user, who has a right to some channel with each prefix that `reaches` accepts. */
  ownChannels(user: string, reaches: (prefix: string) => boolean): readonly string[];
  /** The regular expression for a pattern to which its protocol gives a meaning of its own. */
  expressionOf(pattern: string, access: Access): string | undefined;
}

/** The users' rights together with the policy file's. Create another one when either changes. */
export function policyWithUsers(
  rightsOf: (name: string) => Rights | undefined,
  connectors: ConnectorRights,
  file: Policy | undefined,
): Policy {
  const compiled = new Map<string, AccessPolicy>();
  const nothing = new AccessPolicy([]);
  const compile = (principal: string): AccessPolicy => {
    const { name, groups } = splitPrincipal(principal);
    const rights = [name, ...groups].flatMap((one) => rightsOf(one) ?? []);
    if (rights.length === 0) return nothing;
    const policy = new AccessPolicy(rights.flatMap((one) => rulesOfUser(name, one, connectors)));
    if (compiled.size >= COMPILED_MAX) compiled.clear();
    compiled.set(principal, policy);
    return policy;
  };
  return {
    grantsOf(principal) {
      const own = (compiled.get(principal) ?? compile(principal)).grantsOf('');
      const other = file?.grantsOf(splitPrincipal(principal).name);
      if (other === undefined) return own;
      return {
        of: (channel) => own.of(channel) | other.of(channel),
        reaches: (prefix) => own.reaches(prefix) || other.reaches(prefix),
      };
    },
  };
}

/** A principal that no token can give, such as an imported user's, stays whole, so that it matches neither a user nor a group. */
function splitPrincipal(principal: string): { name: string; groups: readonly string[] } {
  const groups = groupsOf(principal);
  return groups.every(isGroupName) ? { name: nameOf(principal), groups } : { name: principal, groups: [] };
}

function rulesOfUser(name: string, rights: Rights, connectors: ConnectorRights): readonly AccessRule[] {
  if (rights.admin === true) return allow(ACCESSES, ['*']);
  const rules = ACCESSES.flatMap((access) =>
    allow([access], rights[access], (one) => connectors.expressionOf(one, access)),
  );
  // A member of a group can have any name, and this one would match other users' own channels.
  if (name.includes('*')) return rules;
  const grants = new AccessPolicy(rules).grantsOf('');
  return [
    ...rules,
    ...allow(
      ACCESSES,
      connectors.ownChannels(name, (prefix) => grants.reaches(prefix)),
    ),
  ];
}

function allow(
  accesses: readonly Access[],
  patterns: readonly string[] = [],
  expressionOf?: (pattern: string) => string | undefined,
): AccessRule[] {
  return patterns.map((pattern) => ({
    clientId: '',
    channel: expressionOf?.(pattern) ?? wildcardExpression(pattern),
    kinds: RESOURCE_KINDS,
    accesses,
  }));
}
