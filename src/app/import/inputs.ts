import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { readForeignFile } from '../../connectors/kit/foreign-file.ts';
import { parseJson } from '../../input/files/json.ts';
import { ContentError } from '../../input/files/problem.ts';
import { FileError, readTextFile } from '../../input/files/read-file.ts';
import type { ForeignFile } from '../../connectors/kit/importer.ts';
import { isTable, type Table } from '../../input/schemas/read.ts';
import { ConfigError } from '../../ops/config/load.ts';
import { DESCRIPTORS } from '../serving/connectors.ts';
import { CONFIGURATION_FILE, filesOf, rootModulesBelow, VARIABLES_FILE } from './terraform/file-names.ts';

/** The files that can be converted, as part of a sentence. */
export const KNOWN_FORMATS = [
  ...DESCRIPTORS.flatMap(({ importer }) => importer?.formats ?? []),
  "KubeMQ's config.yaml, a KubemqCluster, or the values of KubeMQ's Helm chart",
  'Terraform files, their folder, or the output of `terraform show -json`',
].join('; ');

/** A key of Terraform's state and plan. They are often large, so they are not read as YAML. */
const SHOWN = /"(terraform_version"\s*:|format_version"\s*:\s*"[\d.]+"\s*\})/;

/** What one conversion reads. `argument` is the path that the user has given: `path` itself, or its folder. */
export type Input = { readonly path: string; readonly argument: string } & (
  | { readonly file: ForeignFile }
  | { readonly shown: Table }
  | { readonly folder: string; readonly files: string[]; readonly variableFiles: readonly string[] }
);

/** Turns the errors of reading `path` into ConfigError. */
export async function about<T>(path: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof ContentError) throw new ConfigError([error.inFile(path)]);
    throw error instanceof FileError ? new ConfigError([error.message]) : error;
  }
}

/** Reads the files that the user has given, and finds those in folders. The Terraform files of one folder form one input. Rejects with ConfigError. */
export async function inputsOf(paths: readonly string[]): Promise<readonly Input[]> {
  const inputs: Input[] = [];
  const variableFiles = paths.filter((path) => VARIABLES_FILE.test(path));
  const seen = new Set<string>();
  const roots = new Map<string, string[]>();
  for (const path of paths.filter((one) => !variableFiles.includes(one))) {
    const folder = isFolder(path) ? path : undefined;
    const found =
      folder === undefined
        ? [path].filter((one) => CONFIGURATION_FILE.test(one))
        : filesOf(folder, CONFIGURATION_FILE);
    const others =
      folder === undefined ? [path].filter(() => found.length === 0) : await about(path, () => filesIn(path));
    if (found.length + others.length === 0) throw new ConfigError([nothingToImport(path).inFile(path)]);
    for (const file of others) {
      // A file may be given by its name and through its folder.
      if (!seen.has(resolve(file))) inputs.push(await about(file, () => read(file, path)));
      seen.add(resolve(file));
    }
    if (found.length === 0) continue;
    const key = resolve(folder ?? dirname(path));
    const files = roots.get(key) ?? [];
    if (!roots.has(key))
      inputs.push({ path, argument: path, folder: folder ?? dirname(path), files, variableFiles });
    roots.set(key, files);
    files.push(...found.filter((file) => !files.some((other) => resolve(other) === resolve(file))));
  }
  if (variableFiles.length > 0 && roots.size === 0)
    throw new ConfigError([
      `${variableFiles.join(', ')}: a .tfvars file only has values of variables. Give the folder with the .tf files too`,
    ]);
  return inputs;
}

function read(path: string, argument: string): Input {
  const text = readTextFile('import', path);
  if (/^\{.*"@module":"(terraform|tofu)\.ui"/.test(text.slice(0, 4096)))
    throw new ContentError(
      'this is the log of a Terraform command. Run `terraform plan -out FILE`, and import the output of `terraform show -json FILE`',
    );
  const shown = /^\s*[{/]/.test(text) && SHOWN.test(text) ? parseJson(text) : undefined;
  return isTable(shown) && ('terraform_version' in shown || 'format_version' in shown)
    ? { path, argument, shown }
    : { path, argument, file: readForeignFile(path, text) };
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    // Reading it as a file reports the cause.
    return false;
  }
}

/** The files of a folder that the connectors import, apart from Terraform's. */
async function filesIn(folder: string): Promise<readonly string[]> {
  const paths: string[] = [];
  for (const { importer } of DESCRIPTORS) paths.push(...((await importer?.filesIn?.(folder)) ?? []));
  return paths;
}

function nothingToImport(folder: string): ContentError {
  const inner = rootModulesBelow(folder);
  const hint =
    inner.length > 0
      ? `the folder of one root module: ${inner.join(', ')}`
      : `one of these: ${KNOWN_FORMATS}`;
  return new ContentError(`the folder has nothing to import. Give ${hint}`);
}
