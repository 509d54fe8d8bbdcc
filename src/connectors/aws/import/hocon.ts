import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, extname, resolve } from 'node:path';
import { ExpansionBudget } from '../../../input/files/expansion.js';
import { ContentError, pastingError } from '../../../input/files/problem.js';
import { readTextFile } from '../../../input/files/read-file.js';
import type { Environment } from '../../../input/files/variables.js';
import type { ForeignFile } from '../../kit/importer.js';
import { boundHoconNodes } from './hocon-limits.js';

const INCLUDES_MAX = 32;

/** The part of the library's parsing context that is used or overridden here. The library has no type declarations. */
interface LibraryContext {
  resolve(): Promise<unknown>;
  createContext(resource: unknown, owner: unknown): LibraryContext;
  resolveComponent(node: unknown, group: string, scope: unknown): Promise<unknown>;
  parseData(unquoted: string): unknown;
}

/**
 * Parses HOCON. Every scalar except null is text, so `000000000000` keeps its digits. Throws ContentError.
 *
 * The library can fetch URLs, run included scripts and evaluate expressions. All of that goes through the two methods that are
 * overridden here: an include yields the text of a local file or nothing, and transforms are refused.
 */
export async function parseHocon(
  file: Pick<ForeignFile, 'path' | 'text'>,
  environment: Environment,
  skipped: (include: string, reason: string) => void,
): Promise<unknown> {
  const require = createRequire(import.meta.url);
  const { Context } = require('@pushcorn/hocon-parser') as {
    readonly Context: new (parent: LibraryContext | null, options: object) => LibraryContext;
  };
  boundHoconNodes();
  const budget = new ExpansionBudget('substitutions');
  let includes = 0;

  class LocalContext extends Context {
    readonly budget = budget;
    readonly #path: string;

    constructor(parent: LocalContext | null, { path, text }: typeof file, owner?: unknown) {
      // No-break spaces are white space in HOCON, but not to the library.
      const plain = text.replaceAll('\u00a0', ' ');
      super(parent, { text: plain, owner, strict: true, env: false, scope: { ...environment } });
      this.#path = path;
    }

    override createContext(resource: unknown, owner: unknown): LibraryContext {
      if (++includes > INCLUDES_MAX)
        throw new ContentError(`there are more than ${INCLUDES_MAX} includes. Check for a cycle`);
      const written = typeof resource === 'string' ? resource : JSON.stringify(resource);
      const path = includedFile(written, dirname(this.#path), skipped);
      const text = path === undefined ? '' : readTextFile('include', path);
      return new LocalContext(this, { path: path ?? this.#path, text }, owner);
    }

    override async resolveComponent(node: unknown, group: string, scope: unknown): Promise<unknown> {
      if (group === 'transforms') throw new ContentError('a value contains "|". Put it in double quotes');
      return super.resolveComponent(node, group, scope);
    }

    override parseData(unquoted: string): unknown {
      return unquoted === 'null' ? null : unquoted;
    }
  }

  try {
    return await new LocalContext(null, file).resolve();
  } catch (error) {
    throw error instanceof ContentError ? error : syntaxError(error, file.text);
  }
}

/** The path of the local file that an include names. Undefined: nothing is included. */
function includedFile(
  include: string,
  folder: string,
  skipped: (include: string, reason: string) => void,
): string | undefined {
  const [, kind = 'file', name = ''] = /^(?:required\()?(?:(\w+)\()?(.*?)\)*$/s.exec(include) ?? [];
  // ElasticMQ's own defaults.
  if (/^(application|reference)(\.conf)?$/.test(name) && kind !== 'url') return undefined;
  const path = resolve(folder, extname(name) === '' ? `${name}.conf` : name);
  if (kind !== 'file' || /^\w{2,}:/.test(name) || !/\.(conf|json)$/.test(path))
    skipped(include, 'only local .conf and .json files are included');
  else if (!existsSync(path)) skipped(include, `${path} does not exist`);
  else return path;
  return undefined;
}

/** The library's messages end with internal details, among which is the line. */
function syntaxError(error: unknown, text: string): ContentError {
  const message = error instanceof Error ? error.message : String(error);
  const found = /line: (\d+)/.exec(message)?.[1];
  const line = found === undefined ? undefined : Number(found);
  const variable = /^Unable to resolve '([^']*)'/.exec(message)?.[1];
  const cause =
    variable === undefined
      ? `not valid HOCON: ${message.replace(/ in an unquoted string.*|[.!]? (\(|Token:).*/s, '')}. Check the braces, and put values with special characters in double quotes`
      : `\${${variable}} has no value. Set that environment variable, or write \${?${variable}}`;
  return pastingError(text, line ?? 1) ?? new ContentError(cause, line);
}
