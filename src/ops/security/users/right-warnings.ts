import { globMatcher } from '../../../base/glob.ts';
import { inSlices } from '../../../base/slices.ts';
import { labelOf, type ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import { ACCESSES } from '../../../core/access/resource.ts';
import type { Rights } from '../../config/users.ts';

/** Most patterns of one request that are compared with the resources. */
const COMPARED_MAX = 20;

/** Warns of patterns that are valid, but probably miss what was meant. A right may be granted before its resource exists. */
export async function rightWarnings(rights: Rights, manager: ResourceManager): Promise<string[]> {
  const patterns = [...new Set(ACCESSES.flatMap((access) => rights[access] ?? []))];
  const lists = patterns
    .filter((pattern) => pattern.endsWith(','))
    .map(
      (pattern) =>
        `The right '${pattern}' ends with a comma, which is part of the name. Give each right separately.`,
    );
  const unprefixed = patterns
    .filter((pattern) => !manager.prefixes.some(({ prefix }) => pattern.startsWith(prefix)))
    .slice(0, COMPARED_MAX)
    .map((pattern) => ({ pattern, matches: globMatcher(pattern), isUsed: false, meant: [] as Resource[] }));
  for (const collection of unprefixed.length === 0
    ? []
    : manager.kinds.map((kind) => manager.collection(kind))) {
    if (collection.description.edge !== undefined) continue;
    await inSlices(collection.each?.() ?? collection.list(''), (resource) => {
      if (resource === undefined) return;
      for (const one of unprefixed) {
        one.isUsed ||= one.matches(resource.channel);
        if (one.meant.length === 0 && one.matches(resource.name)) one.meant.push(resource);
      }
    });
  }
  const misses = unprefixed.flatMap(({ pattern, isUsed, meant: [resource] }) =>
    isUsed || resource === undefined
      ? []
      : `The right '${pattern}' does not cover the ${labelOf(resource)}, whose channel name is '${resource.channel}'.`,
  );
  return [...lists, ...misses];
}
