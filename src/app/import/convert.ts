import { otherFormatOf } from '../../connectors/kit/files/other-formats.js';
import { ContentError } from '../../connectors/kit/files/problem.js';
import { FileError, readTextFile } from '../../connectors/kit/files/read-file.js';
import { parseYaml } from '../../connectors/kit/files/yaml.js';
import type { ImportedFile, ImportOptions } from '../../connectors/kit/importer.js';
import { ConfigError } from '../../ops/config/load.js';
import { DESCRIPTORS } from '../serving/connectors.js';

/** Values that YAML aliases may add. It is lower than for other files, because each value can become a resource to check and print. */
const ALIASED_VALUES_MAX = 100_000;

/** The files that can be converted, as part of a sentence. */
export const KNOWN_FORMATS = DESCRIPTORS.flatMap(({ importer }) => importer?.formats ?? []).join('; ');

/** Converts a file with the importer that recognizes it. Rejects with ConfigError. */
export async function convertFile(path: string, options: ImportOptions): Promise<ImportedFile> {
  try {
    return await convertText(path, readTextFile('import', path), options);
  } catch (error) {
    if (error instanceof ContentError) throw new ConfigError([error.inFile(path)]);
    throw error instanceof FileError ? new ConfigError([error.message]) : error;
  }
}

async function convertText(path: string, text: string, options: ImportOptions): Promise<ImportedFile> {
  if (text.trim() === '') throw new ContentError('the file is empty');
  let data: unknown;
  let syntaxError: ContentError | undefined;
  try {
    data = parseYaml(text, { keepTags: true, aliasedValuesMax: ALIASED_VALUES_MAX }).value;
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    // It counts only if the file is in no other syntax either.
    syntaxError = error;
  }
  for (const descriptor of DESCRIPTORS) {
    const importer = await descriptor.importer?.load();
    const imported = await importer?.({ path, text, data }, options);
    if (imported !== undefined) return imported;
  }
  const other = otherFormatOf(text, 'import');
  if (other !== undefined) throw new ContentError(other);
  throw syntaxError ?? new ContentError(`the format is not recognized. Give one of these: ${KNOWN_FORMATS}`);
}
