import { createHash } from 'node:crypto';
import { readdirSync, statSync, type Stats } from 'node:fs';
import { isAbsolute, join, posix, resolve } from 'node:path';
import { fromBase64 } from '../../../../base/base64.ts';
import { tryJson } from '../../../../input/files/json.ts';
import { ContentError } from '../../../../input/files/problem.ts';
import { FileError, readTextFile } from '../../../../input/files/read-file.ts';
import { Unquoted } from '../../../../input/files/scalars.ts';
import { parseYaml } from '../../../../input/files/yaml.ts';
import { notKnown } from '../../../../connectors/kit/not-known.ts';
import type { Evaluator } from '../evaluator.ts';
import { fail, fromPlain, identityOf, mapOf, convertToString, ValueSet, type Value } from '../values.ts';
import type { Functions } from './index.ts';

/** The size of a file that a function reads. */
const FILE_BYTES_MAX = 1024 * 1024;
/** The steps for looking at one file. */
const FILE_STEPS = 50;
const ALIASED_VALUES_MAX = 100_000;

const hash =
  (algorithm: string, encoding: 'hex' | 'base64'): Functions[string] =>
  ([text]) =>
    createHash(algorithm).update(convertToString(text)).digest(encoding);

/** The functions that encode, decode, and read files. */
export const ENCODING_FUNCTIONS: Functions = {
  base64decode: ([text]) =>
    fromBase64(convertToString(text))?.toString() ?? fail('base64decode needs Base64'),
  base64encode: ([text]) => Buffer.from(convertToString(text)).toString('base64'),
  base64sha256: hash('sha256', 'base64'),
  md5: hash('md5', 'hex'),
  sha1: hash('sha1', 'hex'),
  sha256: hash('sha256', 'hex'),
  sha512: hash('sha512', 'hex'),
  csvdecode: ([text]) => {
    const [names = [], ...rows] = rowsOf(convertToString(text));
    if (rows.some((row) => row.length !== names.length)) fail('the rows of csvdecode differ in length');
    return rows.map((row) => new Map(names.map((name, at) => [name, row[at] ?? ''])));
  },
  jsondecode: ([text]) => {
    const data = tryJson(convertToString(text));
    return data === undefined ? fail('jsondecode needs JSON') : fromPlain(data);
  },
  jsonencode: ([value], { budget }) =>
    identityOf(value, budget).replace(
      /[<>&\u2028\u2029]/g,
      (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
    ),
  urlencode: ([text]) =>
    encodeURIComponent(Buffer.from(convertToString(text)).toString())
      .replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
      .replaceAll('%20', '+'),
  yamldecode: ([text], { budget }) => {
    let data: unknown;
    try {
      data = parseYaml(convertToString(text), { aliasedValuesMax: ALIASED_VALUES_MAX }).value;
    } catch (error) {
      if (!(error instanceof ContentError)) throw error;
      fail(`yamldecode needs YAML: ${error.message}`);
    }
    budget.spendOn(data);
    // Terraform reads these words as YAML 1.1 does.
    const typed = function (this: Record<string, unknown>, key: string, value: unknown): unknown {
      const word = this[key] instanceof Unquoted ? this[key].text : '';
      return /^(y|yes|on|n|no|off)$/i.test(word) ? /^(y|yes|on)$/i.test(word) : value;
    };
    return fromPlain(JSON.parse(JSON.stringify(data ?? null, typed)));
  },

  abspath: ([path], { folder }) => resolve(folder, convertToString(path)).replaceAll('\\', '/'),
  file: ([path], evaluator) => readFile(pathOf(path, evaluator), evaluator),
  fileexists: ([path], evaluator) => statOf(pathOf(path, evaluator), evaluator)?.isFile() === true,
  fileset: ([path, pattern], evaluator) =>
    new ValueSet(
      filesMatching(pathOf(path, evaluator), posix.normalize(convertToString(pattern)).split('/'), evaluator),
      evaluator.budget,
    ),
  templatefile: ([path, variables], evaluator) => {
    const file = pathOf(path, evaluator);
    return render(file, readFile(file, evaluator), variables, evaluator);
  },
  templatestring: ([text, variables], evaluator) =>
    render('templatestring', convertToString(text), variables, evaluator),
};

/** The rows of RFC 4180, without empty lines. */
function rowsOf(text: string): string[][] {
  const field = /(?:"([^"]*(?:""[^"]*)*)"|([^",\r\n]*))(,|(?:\r?\n)+|$)/y;
  const rows: string[][] = [];
  let row: string[] = [];
  field.lastIndex = text.search(/[^\r\n]|$/);
  while (field.lastIndex < text.length || row.length > 0) {
    const [, quoted, plain = '', end] = field.exec(text) ?? fail('csvdecode finds a misplaced quote');
    row.push(quoted?.replaceAll('""', '"') ?? plain);
    if (end === ',') continue;
    rows.push(row);
    row = [];
  }
  return rows;
}

function pathOf(path: Value | undefined, { folder }: Evaluator): string {
  return isAbsolute(convertToString(path)) ? convertToString(path) : join(folder, convertToString(path));
}

function statOf(path: string, { budget }: Evaluator): Stats | undefined {
  budget.spend(FILE_STEPS);
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

function readFile(path: string, evaluator: Evaluator): string {
  const stats = statOf(path, evaluator);
  if (stats?.isFile() !== true) fail(`there is no file ${path}`);
  if (stats.size > FILE_BYTES_MAX) notKnown(`${path} is larger than ${FILE_BYTES_MAX} bytes`);
  try {
    return readTextFile('file', path);
  } catch (error) {
    if (error instanceof FileError) notKnown(error.message);
    throw error;
  }
}

export function render(
  file: string,
  text: string,
  variables: Value | undefined,
  evaluator: Evaluator,
): Value {
  const values = mapOf(variables);
  evaluator.budget.spendChars(text.length);
  return evaluator.evaluate(evaluator.syntax.template(text, { file, line: 1 }), (name) =>
    values.has(name)
      ? (values.get(name) ?? null)
      : fail(`the template ${file} is not given the variable ${name}`),
  );
}

/** The relative paths of the files that match the segments of a glob. */
function filesMatching(path: string, [segment, ...rest]: readonly string[], evaluator: Evaluator): string[] {
  const stats = statOf(path, evaluator);
  if (segment === undefined) return stats?.isFile() === true ? [''] : [];
  if (stats?.isDirectory() !== true) return [];
  const below = (name: string, segments: readonly string[]): string[] =>
    filesMatching(join(path, name), segments, evaluator).map((found) => posix.join(name, found));
  if (!/[*?[{]/.test(segment)) return below(segment, rest);
  const names = readdirSync(path);
  if (segment === '**')
    return [
      ...filesMatching(path, rest, evaluator),
      ...names.flatMap((name) => below(name, [segment, ...rest])),
    ];
  if (!/^[^*[\]{}]*(\*+[^*[\]{}]*){0,3}(\{[\w.,-]*\}[^*[\]{}]*)?$/.test(segment))
    notKnown('the pattern of fileset is not supported');
  const source = segment.replace(/\*+|\{.*\}|\W/g, (found) => {
    if (found.startsWith('{')) return `(${found.slice(1, -1).replaceAll('.', '\\.').replaceAll(',', '|')})`;
    return found.startsWith('*') ? '.*' : found === '?' ? '.' : `\\${found}`;
  });
  return names.filter((name) => new RegExp(`^${source}$`).test(name)).flatMap((name) => below(name, rest));
}
