// Turns the sources of a configuration into the files that the reconciler applies, and checks those that arrive from elsewhere.
import { resolve, sep } from 'node:path';
import type { Log } from '../../base/log.ts';
import { Slice } from '../../base/slices.ts';
import type { DeclaredLists } from '../../connectors/kit/declared/declared-kinds.ts';
import { invalidArgument, TooLarge } from '../../core/errors.ts';
import { textOfPath } from '../../input/files/problem.ts';
import { readEntries, readValue } from '../../ops/config/read-value.ts';
import { decodeEntries, type EncodedLists } from '../../ops/declarations/encoded-lists.ts';
import { ENVIRONMENT } from '../../ops/declarations/types.ts';
import type { VersionedFile } from '../../ops/declarations/versions.ts';
import { lastWriteOf } from '../reload/file-digest.ts';
import { DESCRIPTORS, valueAt, type Descriptor } from '../serving/connectors.ts';
import { SETTINGS, type Config } from '../settings.ts';
import type { DeclarationSource } from './declaration-sources.ts';
import { identifierOf } from './entry-identity.ts';

const ENTRIES_MAX = 100_000;

/** The keys of the lists that declare resources. */
export function declaringKeys(connectors: readonly Descriptor[]): readonly string[] {
  return ['aliases', ...connectors.flatMap(({ declared }) => declared.keys), 'routes'];
}

interface Reading {
  readonly config: Config;
  /** Absent if a program has given the configuration. */
  readonly sources: readonly DeclarationSource[] | undefined;
  /** The declarations of other connectors are left out. */
  readonly connectors: readonly Descriptor[];
  readonly log: Pick<Log, 'warn'>;
}

/** One file for each name. Rejects if a file that a declaration names cannot be read. */
export async function readDeclarationFiles(
  reading: Reading,
): Promise<readonly Omit<VersionedFile, 'digest'>[]> {
  const { config, connectors, log } = reading;
  const given = listsBySource(reading);
  for (const { declared } of connectors) given.push(...((await declared.readFiles?.(config, log)) ?? []));
  const named = connectors.flatMap(({ declared }) => declared.pathsOf?.(config) ?? []);
  const files: Omit<VersionedFile, 'digest'>[] = [];
  const nameOf = namerOf(
    given.flatMap(({ path, lists }) => (Object.keys(lists).length > 0 ? (path ?? []) : [])),
  );
  for (const [name, parts] of Map.groupBy(given, ({ path }) =>
    path === undefined ? ENVIRONMENT : nameOf(path),
  )) {
    let lists: DeclaredLists = {};
    for (const [key, entries = []] of parts.flatMap((part) => Object.entries(part.lists)))
      lists = { ...lists, [key]: (lists[key] ?? []).concat(entries) };
    const own = lists;
    for (const { declared } of connectors) lists = (await declared.withContents?.(lists)) ?? lists;
    const paths = parts.flatMap(({ path }) => (path === undefined ? [] : resolve(path)));
    const [path] = paths;
    const hasContents = Object.keys(own).some((key) => own[key] !== lists[key]);
    const times = await Promise.all([...paths, ...(hasContents ? named : [])].map(lastWriteOf));
    const writtenAt = path === undefined ? undefined : Math.max(...times);
    files.push({ name, path, lists, writtenAt, gaps: parts.find(({ gaps }) => gaps !== undefined)?.gaps });
  }
  return files;
}

/** A file is known by its name. Several of one name that declare something get as many of their folders as tell them apart. */
function namerOf(paths: readonly string[]): (path: string) => string {
  const all = [...new Set(paths.map((path) => resolve(path)))];
  const endOf = (path: string, parts: number): string => path.split(sep).slice(-parts).join('/');
  return (given) => {
    const path = resolve(given);
    let parts = 1;
    while (
      all.includes(path) &&
      all.some((other) => other !== path && endOf(other, parts) === endOf(path, parts))
    )
      parts++;
    return endOf(path, parts);
  };
}

function listsBySource({
  config,
  sources,
  connectors,
}: Reading): Pick<VersionedFile, 'path' | 'lists' | 'gaps'>[] {
  const settings = SETTINGS.filter(({ key }) => declaringKeys(connectors).includes(key));
  const whole = new Map(settings.map(({ key, path }) => [key, valueAt(config, path) as readonly unknown[]]));
  // An import's fields are merged with those that other sources give the same resource, so each source declares the merged entry.
  const merges = sources?.some(({ kind }) => kind === 'import') === true && sources.length > 1;
  return (sources ?? [{ kind: 'environment', declarations: whole }]).map((source) => ({
    ...(source.kind !== 'environment' && { path: source.path, gaps: source.gaps }),
    lists: Object.fromEntries(
      settings.flatMap((setting) => {
        const entries = source.declarations.get(setting.key) ?? [];
        if (entries.length === 0) return [];
        if (!merges) return [[setting.key, entries]];
        const identify = identifierOf(setting);
        const merged = Map.groupBy(whole.get(setting.key) ?? [], identify);
        const mergedOf = (entry: unknown): unknown => {
          const [only, second] = merged.get(identify(entry)) ?? [];
          return only === undefined || second !== undefined ? entry : only;
        };
        return [[setting.key, entries.map(mergedOf)]];
      }),
    ),
  }));
}

/** Checks the lists that a client or another node has sent, as a file's are checked. Rejects with `invalid-argument`. */
export async function checkLists(
  given: EncodedLists,
  connectors: readonly Descriptor[],
): Promise<DeclaredLists> {
  const lists: Record<string, unknown[]> = {};
  let count = 0;
  for (const [key, texts] of Object.entries(given)) {
    const setting = SETTINGS.find((one) => one.key === key && declaringKeys(DESCRIPTORS).includes(key));
    if (setting === undefined)
      throw invalidArgument(`${key} is no list of resources that this broker knows.`);
    if (texts.length > 0 && !declaringKeys(connectors).includes(key)) {
      const [enable = ''] = DESCRIPTORS.find(({ declared }) => declared.keys.includes(key))?.switches ?? [];
      throw invalidArgument(
        `${key} cannot be applied, because its protocol is off on the broker. Set ${enable} there.`,
      );
    }
    const checked: unknown[] = (lists[key] = []);
    const slice = new Slice();
    for (const entries of decodeEntries(key, texts)) {
      if (slice.isSpent()) await slice.next();
      if ((count += entries.length) > ENTRIES_MAX)
        throw new TooLarge(
          `A file that is sent to the broker may have at most ${ENTRIES_MAX} entries. Split it.`,
        );
      const read = readEntries(setting, entries)?.checked;
      if (read === undefined) {
        const { path: [index, ...path] = [], text = 'is invalid' } =
          readValue(setting, entries).problems[0] ?? {};
        throw invalidArgument(`${key}[${checked.length + Number(index ?? 0)}]${textOfPath(path)} ${text}`);
      }
      for (const entry of read) checked.push(entry);
    }
  }
  return lists;
}
