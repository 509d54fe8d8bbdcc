import { AccessPolicy, type AccessRule, type Policy } from '../../../core/access/policy.js';
import { ACCESSES, RESOURCE_KINDS, type Access } from '../../../core/access/resource.js';
import type { Rights } from '../../config/users.js';
import { wildcardExpression } from '../../../connectors/kit/access/right-patterns.js';

/** What the connectors add to the users' own rights. */
export interface ConnectorRights {
  /** The channels that each name in a connector's own list may use. */
  readonly listed: ReadonlyMap<string, readonly string[]>;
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
  const compile = (name: string): AccessPolicy => {
    const rights = rightsOf(name);
    // With a policy file, that file says what the names in the connectors' lists may do.
    const listed = file === undefined ? connectors.listed.get(name) : undefined;
    if (rights === undefined && listed === undefined) return nothing;
    const policy = new AccessPolicy(
      rights === undefined ? allow(ACCESSES, listed) : rulesOfUser(name, rights, connectors),
    );
    compiled.set(name, policy);
    return policy;
  };
  return {
    grantsOf(name) {
      const own = (compiled.get(name) ?? compile(name)).grantsOf('');
      const other = file?.grantsOf(name);
      if (other === undefined) return own;
      return {
        of: (channel) => own.of(channel) | other.of(channel),
        reaches: (prefix) => own.reaches(prefix) || other.reaches(prefix),
      };
    },
  };
}

function rulesOfUser(name: string, rights: Rights, connectors: ConnectorRights): readonly AccessRule[] {
  if (rights.admin === true) return allow(ACCESSES, ['*']);
  const rules = ACCESSES.flatMap((access) =>
    allow([access], rights[access], (one) => connectors.expressionOf(one, access)),
  );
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
