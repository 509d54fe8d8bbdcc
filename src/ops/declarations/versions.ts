// Tells a newer version of a file from an older one, so that a node never undoes what another has rolled out.
import { inSlices } from '../../base/slices.ts';
import type { DeclaredLists } from '../../connectors/kit/declared/declared-kinds.ts';
import type { Broker } from '../../core/broker-api.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Change } from '../../core/registry/types.ts';
import { FILE_KIND, type FileRecord } from './marks.ts';
import { digestOf } from './states.ts';
import type { DeclarationFile } from './types.ts';

/** The earlier versions of a file that the store recognizes. */
const VERSIONS_MAX = 32;
const FILES_MAX = 1_000;

/** The digest of a file that declares nothing. */
export const EMPTY = '';

export interface Version {
  readonly name: string;
  readonly digest: string;
  /** In Unix ms. Undefined for what is no file, such as the environment. */
  readonly writtenAt: number | undefined;
}

export type VersionedFile = DeclarationFile & Version;

/** The configuration of one node. */
export interface NodeVersions {
  readonly versions: readonly Version[];
  /** When the node read it. */
  readonly readAt: number;
}

export async function digestOfLists(lists: DeclaredLists): Promise<string> {
  const digests: string[] = [];
  for (const key of Object.keys(lists).sort())
    await inSlices(lists[key] ?? [], (entry) => digests.push(key + digestOf(entry)));
  return digests.length === 0 ? EMPTY : digestOf(digests.join());
}

/**
 * How a node's version of a file stands to the one that was applied last. `others` are the other nodes, and undefined on a single node.
 *
 * A version that was applied before is a rollback only if it was written again since, and no node has the present one any more.
 */
export function standingOf(
  { name, digest, writtenAt }: Version,
  record: FileRecord | undefined,
  { readAt }: NodeVersions,
  others: readonly NodeVersions[] | undefined,
): 'current' | 'newer' | 'older' {
  const present = record?.versions.at(-1) ?? EMPTY;
  if (digest === present) return 'current';
  if (record === undefined || (others === undefined && record.isConfigured)) return 'newer';
  const nodes = others ?? [];
  const isInUse = nodes.some(({ versions }) =>
    versions.some((one) => one.name === name && one.digest === present),
  );
  if (digest !== EMPTY && !record.versions.includes(digest))
    return isInUse && (writtenAt ?? readAt) < record.writtenAt ? 'older' : 'newer';
  // Variables have no time. They count as written when every node has been started again.
  const rewrittenAt = writtenAt ?? Math.min(readAt, ...nodes.map((one) => one.readAt));
  return !isInUse && rewrittenAt > record.appliedAt ? 'newer' : 'older';
}

/** Records each file as the present version of its name. */
export async function recordVersions(
  broker: Broker,
  files: readonly VersionedFile[],
  { isConfigured, now }: { readonly isConfigured: boolean; readonly now: number },
): Promise<void> {
  const { registry } = broker;
  const changes = files.flatMap(({ name, digest, writtenAt = now, path }): Change[] => {
    const record = registry.get<FileRecord>(FILE_KIND, name)?.value;
    if (digest === (record?.versions.at(-1) ?? EMPTY)) return [];
    if (record === undefined && registry.count(FILE_KIND) >= FILES_MAX)
      throw new BrokerError(
        'limit',
        `A broker remembers at most ${FILES_MAX} files. Use the name of an earlier one.`,
      );
    const versions = [...(record?.versions ?? []).filter((one) => one !== digest), digest].slice(
      -VERSIONS_MAX,
    );
    const known = path ?? record?.path;
    const value: FileRecord = {
      versions,
      writtenAt,
      appliedAt: now,
      isConfigured,
      ...(known && { path: known }),
    };
    return [{ do: 'put', kind: FILE_KIND, key: name, value }];
  });
  if (changes.length > 0) await broker.change(changes);
}
