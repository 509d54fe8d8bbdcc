import { parseJson } from '../../../input/files/json.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { FileError } from '../../../input/files/read-file.ts';
import { markedFilesIn } from '../../../input/files/marked-files.ts';
import type { ForeignFile, Importer } from '../../kit/importer.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { importTemplate } from './arm/template.ts';
import { importEmulatorConfig } from './emulator-config.ts';
import { Plan } from './plan.ts';
import { fieldsOf } from './rules.ts';

/** Both formats may have comments, so they are recognized by their text. */
const has = ({ text }: ForeignFile, pattern: RegExp): boolean => /^\s*[{/]/.test(text) && pattern.test(text);
const isConfig = (file: ForeignFile): boolean =>
  has(file, /"UserConfig"\s*:/i) && has(file, /"Namespaces"\s*:/i);
const isParameters = (file: ForeignFile): boolean =>
  has(file, /"\$schema"\s*:\s*"[^"]*deploymentParameters\.json/i) ||
  // Azure's tools do not need `$schema` in a parameters file.
  (has(file, /"parameters"\s*:\s*\{\s*"[^"]*"\s*:\s*\{\s*"(value|reference)"\s*:/) &&
    !/"resources"\s*:/i.test(file.text));
const isTemplate = (file: ForeignFile): boolean =>
  has(file, /"\$schema"\s*:\s*"[^"]*deploymentTemplate\.json|"type"\s*:\s*"Microsoft\.ServiceBus\//i);

/** The ARM templates with Service Bus resources in a folder. It leaves out parameters files, of which each environment has its own. */
export function templatesIn(folder: string): readonly string[] {
  return markedFilesIn(
    folder,
    /\.jsonc?$/i,
    /"\$schema"\s*:\s*"[^"]*deploymentTemplate\.json/i,
    /Microsoft\.ServiceBus\//i,
  );
}

/** Converts the emulator's Config.json and ARM templates. */
export const importServiceBusFile: Importer = async (file, options, together) => {
  if (/\.bicep(param)?$/i.test(file.path))
    throw new ContentError(
      'Bicep must be compiled first. Run `az bicep build --file FILE` (or `build-params`) and import the JSON file',
    );
  const plan = new Plan();
  if (isConfig(file)) importEmulatorConfig(objectIn(file), plan);
  else if (isParameters(file)) {
    objectIn(file);
    if (together.some(isTemplate)) return { settings: {}, notes: [] };
    throw new ContentError('the file only has the parameters of an ARM template. Give the template too');
  } else if (isTemplate(file)) {
    const files = together.filter(isParameters).map((one) => fieldsOf(objectIn(one, file)).get('parameters'));
    importTemplate(objectIn(file), { files: files.filter(isTable), texts: options.parameters }, plan);
  } else return undefined;
  return plan.finish();
};

/** `current` is the file that errors are reported for. */
function objectIn({ path, text }: ForeignFile, current?: ForeignFile): Table {
  try {
    // A string of an ARM template may span lines.
    const data = parseJson(/deploymentTemplate/i.test(text) ? withJoinedStrings(text) : text);
    if (!isTable(data)) throw new ContentError('the file must hold a JSON object');
    return data;
  } catch (error) {
    throw error instanceof ContentError && current !== undefined ? new FileError(error.inFile(path)) : error;
  }
}

/** Moves the line breaks in expressions behind their strings, so that later lines keep their numbers. */
function withJoinedStrings(text: string): string {
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|\/\/[^\n]*|\/\*[^]*?(?:\*\/|$)/g, (found) =>
    found.startsWith('"[') ? found.replace(/[\n\t]/g, ' ') + found.replace(/[^\n]+/g, '') : found,
  );
}
