import type * as v from 'valibot';
import { readShape } from '../../input/schemas/read.ts';
import { readValue } from './read-value.ts';
import { settingsOf, type Group } from './setting.ts';
import type { Source, SourceName } from './source.ts';

/** The configuration cannot be used: one line per problem, each naming its setting. */
export class ConfigError extends Error {
  readonly problems: readonly string[];

  constructor(failures: readonly string[]) {
    super(failures.join('\n'));
    this.name = 'ConfigError';
    this.problems = failures;
  }
}

export interface Loaded<T> {
  readonly config: T;
  /** Where each setting's value came from, by key. */
  readonly origins: ReadonlyMap<string, SourceName>;
  /** Likely mistakes that do not stop the start, each naming its setting. */
  readonly warnings: readonly string[];
}

/** Reads every setting from the first source that has it, checks all, and throws ConfigError with every problem found. */
export function loadConfig<S extends Group>(schema: S, sources: readonly Source[]): Loaded<v.InferOutput<S>> {
  const failures = sources.flatMap((source) => source.problems);
  const warnings: string[] = [];
  const origins = new Map<string, SourceName>();
  const values: Record<string, unknown> = {};
  for (const setting of settingsOf(schema)) {
    const source = sources.find((candidate) => candidate.valueOf(setting) !== undefined);
    origins.set(setting.key, source?.name ?? 'default');
    const early = source?.problemsOf?.(setting) ?? [];
    const { value, problems } =
      early.length > 0 ? { value: undefined, problems: early } : readValue(setting, source?.valueOf(setting));
    for (const { path, text, isWarning } of problems) {
      const line = `${source?.nameOf(setting, path) ?? setting.environment}: ${text}`;
      (isWarning === true ? warnings : failures).push(line);
    }
    place(values, setting.path, value);
  }
  if (failures.length > 0) throw new ConfigError(failures);

  // Rules between settings, which single values cannot break.
  const whole = readShape(schema, values);
  if ('problems' in whole)
    throw new ConfigError(whole.problems.map(({ path, text }) => `${path.join('.')}: ${text}`));
  return { config: whole.value, origins, warnings };
}

function place(into: Record<string, unknown>, path: readonly string[], value: unknown): void {
  let at = into;
  for (const name of path.slice(0, -1)) at = (at[name] ??= {}) as Record<string, unknown>;
  const last = path.at(-1);
  if (last !== undefined && value !== undefined) at[last] = value;
}
