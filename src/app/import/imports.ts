import { textOfPath } from '../../input/files/problem.ts';
import { hasSkipped, missingParametersNote, onlyReferredTo } from '../../connectors/kit/import-notes.ts';
import type { ImportOptions } from '../../connectors/kit/importer.ts';
import { selectPoints } from '../../core/strict/selection.ts';
import { ConfigError } from '../../ops/config/load.ts';
import { readValue } from '../../ops/config/read-value.ts';
import { withoutPasswords } from '../../ops/config/setting.ts';
import { valuesSource, type Source } from '../../ops/config/source.ts';
import type { ChartValues } from './chart-values.ts';
import { SETTINGS } from '../settings.ts';
import type { PlacedSource } from '../sources/declaration-sources.ts';
import { convertPaths } from './convert.ts';
import { mergeSetting } from './merge.ts';
import { IMPORT_POINTS } from './strict-points.ts';

export interface ImportRequest extends ImportOptions {
  /** Files and folders. */
  readonly files: readonly string[];
  /** The caller prints the result, so it can take `chartValues`. */
  readonly isPrinted?: boolean;
}

export interface Imports {
  /** The imported settings by key. A list includes the entries that were given. Other settings that were given are left out. */
  readonly values: ReadonlyMap<string, unknown>;
  /** What each file or folder of the request gives by itself. */
  readonly sources: readonly PlacedSource[];
  /** In place of `values`, if the only file describes an installation on Kubernetes. */
  readonly chartValues: ChartValues | undefined;
  /** What was left out, and the conflicts. */
  readonly notes: readonly string[];
  /** Throws ConfigError if something was skipped, and this value of `STRICT_POINTS` forbids that. */
  readonly requireComplete: (points: string) => void;
}

/** Converts files and merges them into the `given` sources. Those win over the files, and an earlier file over a later one. Rejects with ConfigError. */
export async function readImports(request: ImportRequest, given: readonly Source[] = []): Promise<Imports> {
  const values = new Map<string, unknown>();
  const valuesByArgument = new Map<string, Map<string, unknown>>();
  const notes: string[] = [];
  const converted = await convertPaths(request.files, request);
  const installation = converted.find(({ chartValues }) => chartValues !== undefined);
  if (installation !== undefined && (request.isPrinted !== true || converted.length > 1))
    throw new ConfigError([
      `${installation.path}: this describes an installation on Kubernetes. Convert it by itself with \`polymq import\`, which prints values for the Helm chart`,
    ]);
  for (const { path: file, argument, ...imported } of converted) {
    const own = valuesByArgument.getOrInsert(argument, new Map());
    for (const note of imported.notes) notes.push(note);
    for (const setting of SETTINGS.filter(({ key }) => key in imported.settings)) {
      const { key } = setting;
      const value = imported.settings[key];
      const errors = readValue(setting, value).problems.filter(({ isWarning }) => isWarning !== true);
      if (errors.length > 0)
        throw new ConfigError(errors.map(({ path, text }) => `${file}: ${key}${textOfPath(path)}: ${text}`));
      // The merge with all other sources below reports the conflicts.
      own.set(key, own.has(key) ? mergeSetting(setting, own.get(key), value, () => undefined) : value);
      const source = given.find((one) => one.valueOf(setting) !== undefined);
      const earlier = values.get(key) ?? (source && readValue(setting, source.valueOf(setting)).value);
      // An invalid value stays with its source, which reports it.
      if (source !== undefined && (earlier === undefined || (source.problemsOf?.(setting) ?? []).length > 0))
        continue;
      const origin = [source?.nameOf(setting), values.has(key) && 'an earlier file']
        .filter(Boolean)
        .join(' or ');
      const onConflict = (place: string): void => {
        notes.push(
          withoutPasswords(`${file}: conflict: ${place} has another value in ${origin}, which is used`),
        );
      };
      const merged = earlier === undefined ? value : mergeSetting(setting, earlier, value, onConflict);
      if (source === undefined || Array.isArray(merged)) values.set(key, merged);
    }
  }
  const missing = missingParametersNote(
    notes,
    converted.flatMap(({ missingParameters = [] }) => missingParameters),
  );
  if (missing !== undefined) notes.push(missing);
  const requireComplete = (points: string): void => {
    const point = IMPORT_POINTS['import-skipped'];
    if (hasSkipped(notes) && selectPoints(false, points)(point))
      throw new ConfigError([...notes, `the import is incomplete (strict point ${point.name})`]);
  };
  const sources = Array.from(valuesByArgument, ([path, own]) => {
    const ownNotes = converted.filter(({ argument }) => argument === path).flatMap((one) => one.notes);
    return {
      path,
      source: valuesSource('import', own),
      gaps: { needs: onlyReferredTo(ownNotes), isIncomplete: hasSkipped(ownNotes) },
    };
  });
  return { values, sources, chartValues: installation?.chartValues, notes, requireComplete };
}
