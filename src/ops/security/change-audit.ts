/** Describes what a reload has changed about users and rights, in the words of the audit log. No text has a secret. */
import { isDeepStrictEqual } from 'node:util';
import type { ListEntry } from '../../connectors/kit/access/credential-list.ts';
import type { AccessRule } from '../../core/access/policy.ts';
import { ACCESSES } from '../../core/access/resource.ts';
import type { DeclaredUser, Rights } from '../config/users.ts';

/** One text for each right, such as `+read:orders`. */
export function formatRights(sign: '+' | '-', rights: Rights): string[] {
  const patterns = ACCESSES.flatMap((access) => (rights[access] ?? []).map((one) => `${access}:${one}`));
  return [...(rights.admin === true ? ['admin'] : []), ...patterns].map((right) => sign + right);
}

/** Each right has an entry of its own, because the audit log shortens a long text. */
export function describeUserChanges(
  before: readonly DeclaredUser[],
  after: readonly DeclaredUser[],
): string[] {
  const oldUsers = new Map(before.map((user) => [user.name, user]));
  const newUsers = new Map(after.map((user) => [user.name, user]));
  const removals = before.filter(({ name }) => !newUsers.has(name)).map(({ name }) => `remove ${name}`);
  const changes = after.flatMap((user) => {
    const { name } = user;
    const old = oldUsers.get(name);
    const rights = [
      ...without(formatRights('-', old ?? {}), formatRights('-', user)),
      ...without(formatRights('+', user), formatRights('+', old ?? {})),
    ].map((right) => `change ${name} ${right}`);
    if (old === undefined) return [`add ${name}`, ...rights];
    return isDeepStrictEqual(secretsOf(old), secretsOf(user)) ? rights : [`rotate ${name}`, ...rights];
  });
  return [...removals, ...changes];
}

export function describeListChanges(
  protocol: string,
  before: readonly ListEntry[],
  after: readonly ListEntry[],
): string[] {
  const oldEntries = Map.groupBy(before, ({ name }) => name);
  const newEntries = Map.groupBy(after, ({ name }) => name);
  return [...new Set([...oldEntries.keys(), ...newEntries.keys()])].flatMap((name) => {
    if (!newEntries.has(name)) return `remove ${name} from the list of ${protocol}`;
    if (!oldEntries.has(name)) return `add ${name} to the list of ${protocol}`;
    return isDeepStrictEqual(oldEntries.get(name), newEntries.get(name))
      ? []
      : `change ${name} in the list of ${protocol}`;
  });
}

export function describeRuleChanges(before: readonly AccessRule[], after: readonly AccessRule[]): string[] {
  const oldRights = before.flatMap(formatRule);
  const newRights = after.flatMap(formatRule);
  return [
    ...without(oldRights, newRights).map((right) => `change the policy -${right}`),
    ...without(newRights, oldRights).map((right) => `change the policy +${right}`),
  ];
}

function formatRule({ clientId, channel, kinds, accesses }: AccessRule): string[] {
  return accesses.map((access) => `${access}:${channel} for ${clientId} (${kinds.join(', ')})`);
}

function secretsOf({ password, previousPassword, verifier, previousVerifier }: DeclaredUser): unknown[] {
  return [password, previousPassword, verifier, previousVerifier];
}

function without(texts: readonly string[], others: readonly string[]): string[] {
  return [...new Set(texts).difference(new Set(others))];
}
