import { existsSync } from 'node:fs';
import { dirname, extname, resolve } from 'node:path';
import { ContentError, pastingError } from '../../../../input/files/problem.ts';
import { readTextFile } from '../../../../input/files/read-file.ts';
import type { Environment } from '../../../../input/files/variables.ts';
import type { ForeignFile } from '../../../kit/importer.ts';
import { evaluate, type Fields, type Source } from './evaluation.ts';
import { parseMembers, type Member } from './syntax.ts';

const INCLUDES_MAX = 32;

/** Reads the HOCON of ElasticMQ's files. Every scalar except null is text, so `000000000000` keeps its digits. Throws ContentError. */
export function parseHocon(
  file: Pick<ForeignFile, 'path' | 'text'>,
  environment: Environment,
  skipped: (include: string, reason: string) => void,
): Fields {
  let includes = 0;
  const load = (written: string, folder: string, line: number): Source | undefined => {
    if (++includes > INCLUDES_MAX)
      throw new ContentError(`there are more than ${INCLUDES_MAX} includes. Check for a cycle`, line);
    const path = includedFile(written, folder, skipped);
    if (path === undefined) return undefined;
    try {
      return sourceOf(path, readTextFile('include', path));
    } catch (error) {
      throw error instanceof ContentError ? new ContentError(error.inFile(path), line) : error;
    }
  };
  const sourceOf = (path: string, text: string): Source => {
    const included = new Map<Member, Source | undefined>();
    return {
      members: membersOf(text),
      include(member, name) {
        const written = typeof name === 'string' ? name : JSON.stringify(name);
        return included.getOrInsertComputed(member, () => load(written, dirname(path), member.line));
      },
    };
  };
  return evaluate(sourceOf(file.path, file.text), environment);
}

function membersOf(text: string): readonly Member[] {
  try {
    return parseMembers(text);
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    throw pastingError(text, error.line ?? 1) ?? error;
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
