import { percentEncode } from '../../base/percent.ts';
import { isPlainName } from '../../core/access/principal.ts';

/** A group's rights are those of the user whose name is this prefix and the group's name. */
const PREFIX = 'group:';

export function isGroupName(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** Throws if a name in a protocol's own list would be read as a name with groups. */
export function requirePlainNames(listed: Iterable<string>): void {
  for (const name of listed)
    if (!isPlainName(name))
      throw new Error(
        `The name ${JSON.stringify(name)} in a protocol's list of credentials has a NUL character. Rename it`,
      );
}

/** The groups in a token's claim, which holds a string or a list of them, as the names of users. */
export function groupsInClaim(payload: object, claim: string): readonly string[] {
  return [readClaim(payload, claim)]
    .flat()
    .filter((group) => typeof group === 'string')
    .map((group) => PREFIX + group.replace(/[^\w.@+:|'/-]+/g, percentEncode));
}

/** A dot leads into a nested claim, but may also be part of a name, as in `kubernetes.io.namespace`. */
function readClaim(value: unknown, path: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  const claims = new Map<string, unknown>(Object.entries(value));
  if (claims.has(path)) return claims.get(path);
  const [outer] = [...claims.keys()]
    .filter((name) => path.startsWith(`${name}.`))
    .sort((a, b) => b.length - a.length);
  return outer === undefined ? undefined : readClaim(claims.get(outer), path.slice(outer.length + 1));
}
