/** Tells a user from an earlier one of the same name, whose deliveries and sessions it must not inherit (ADR-0078). */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { StoredRule } from '../../../connectors/kit/access/stored-access.ts';
import { GENERATION_KIND, RULE_KIND } from '../../../core/access/resource.ts';
import { OwnedRegistry } from '../../../core/registry/owned-registry.ts';
import type { Change, RegistryView } from '../../../core/registry/types.ts';

/** Beyond this number of names, a removal is no longer recorded. Adding a user then still pauses what its name owns. */
export const GENERATIONS_MAX = 100_000;

/** A name in the registry. Without an entry, its generation is 0. */
interface GenerationRecord {
  readonly generation: number;
  /** Only for a declared user: the `checksumOf` of each of its secrets. */
  readonly checksums?: readonly string[];
  /** The user has left the configuration. It is the same user again if it returns with one of its secrets. */
  readonly isRemoved?: true;
}

/** The checksums of the declared users' secrets, by name. */
type Declared = ReadonlyMap<string, { readonly checksums: readonly string[] }>;

/** It has only 16 bits, so that it tells two secrets apart, and a copy of the store does not give a password away. */
export function checksumOf(name: string, secret: string): string {
  return createHash('sha256').update(`${name}\0${secret}`).digest('hex').slice(0, 4);
}

/** Which user has the name now: 0 for the first, and more for each later one. */
export function generationOf(registry: RegistryView, declared: Declared, name: string): number {
  const record = OwnedRegistry.unchecked(registry).get<GenerationRecord>(GENERATION_KIND, name)?.value;
  if (record?.isRemoved !== true) return record?.generation ?? 0;
  const { generation, checksums: before = [] } = record;
  const now = declared.get(name)?.checksums;
  const hasReturned =
    now !== undefined && (before.length + now.length === 0 || now.some((one) => before.includes(one)));
  return hasReturned ? generation : generation + 1;
}

/** The changes that record who is declared now. */
export function declarationChanges(registry: RegistryView, declared: Declared): Change[] {
  const stored = new Map(registry.list<GenerationRecord>(GENERATION_KIND).map((entry) => [entry.key, entry]));
  const wanted = new Map<string, GenerationRecord>();
  for (const { key, value } of stored.values())
    if (value.checksums !== undefined) wanted.set(key, { ...value, isRemoved: true });
  for (const [name, { checksums }] of declared)
    wanted.set(name, { generation: generationOf(registry, declared, name), checksums });
  const isSuccessor = (name: string, { generation }: GenerationRecord): boolean =>
    generation > (stored.get(name)?.value.generation ?? 0);
  return [...wanted]
    .filter(([name, value]) => !isDeepStrictEqual(value, stored.get(name)?.value))
    .flatMap(([name, value]) => [
      ...(isSuccessor(name, value) ? allowingRuleRemovals(registry, name) : []),
      putChange(registry, name, value),
    ]);
}

/** A declared user keeps its allowing ACLs when it leaves, because it may return. They go when another user gets its name. */
export function allowingRuleRemovals(registry: RegistryView, name: string): Change[] {
  return registry
    .list<StoredRule>(RULE_KIND)
    .filter(({ value }) => value.user === name && value.isAllowed)
    .map(({ kind, key }) => ({ do: 'remove', kind, key }));
}

/** The changes that make the next user of this name, who is not declared, a new one. */
export function nextGenerationChanges(registry: RegistryView, name: string): Change[] {
  const generation = (registry.get<GenerationRecord>(GENERATION_KIND, name)?.value.generation ?? 0) + 1;
  return [putChange(registry, name, { generation })];
}

/** Whether a declared user of this name has left the configuration. */
export function wasDeclared(registry: RegistryView, name: string): boolean {
  return registry.get<GenerationRecord>(GENERATION_KIND, name)?.value.checksums !== undefined;
}

function putChange(registry: RegistryView, key: string, value: GenerationRecord): Change {
  const expected = registry.get(GENERATION_KIND, key)?.version ?? 0;
  return { do: 'put', kind: GENERATION_KIND, key, value, expected, passesAlarm: true };
}
