import { otherFormatOf } from '../../input/files/other-formats.ts';
import { ContentError } from '../../input/files/problem.ts';
import type { ForeignFile, ImportedFile, ImportOptions } from '../../connectors/kit/importer.ts';
import type { ChartValues } from './chart-values.ts';
import { DESCRIPTORS } from '../serving/connectors.ts';
import { about, inputsOf, KNOWN_FORMATS, type Input } from './inputs.ts';

/** A note of a Terraform import that begins with its own file and line. */
const PLACED = /^.*?\.(tf|tofu|tfvars|json)(:\d+)?: /i;

const HCL = /^(resource|module) +"[\w-]+"/m;

interface Imported extends ImportedFile {
  /** Of a file that describes an installation on Kubernetes. */
  readonly chartValues?: ChartValues | undefined;
}

interface Converted extends Imported {
  readonly path: string;
  /** The file or folder that the user has given. */
  readonly argument: string;
}

/** Converts files and folders. Each note begins with its file. Rejects with ConfigError. */
export async function convertPaths(paths: readonly string[], options: ImportOptions): Promise<Converted[]> {
  const inputs = await inputsOf(paths);
  const together = inputs.flatMap((input) => ('file' in input ? [input.file] : []));
  const converted: Converted[] = [];
  for (const input of inputs) {
    const { path, argument } = input;
    const {
      settings,
      notes,
      missingParameters = [],
      chartValues,
    } = await about(path, () => convert(input, options, together));
    converted.push({
      path,
      argument,
      settings,
      missingParameters,
      chartValues,
      notes: notes.map((note) => ('folder' in input && PLACED.test(note) ? note : `${path}: ${note}`)),
    });
  }
  return converted;
}

async function convert(
  input: Input,
  options: ImportOptions,
  together: readonly ForeignFile[],
): Promise<Imported> {
  if (!('file' in input)) {
    const { importConfiguration, importShown } = await import('./terraform/index.ts');
    return 'shown' in input ? importShown(input.shown, options) : importConfiguration(input, options);
  }
  const { file } = input;
  // GoAws's file is any table of tables with capital letters, so it must not be asked first.
  const { importKubemqFile } = await import('../kubemq/import/index.ts');
  const early = /^Connectors:/m.test(file.text) ? importKubemqFile(file) : undefined;
  if (early !== undefined) return early;
  for (const descriptor of DESCRIPTORS) {
    const importer = await descriptor.importer?.load?.();
    const imported = await importer?.(file, options, together);
    if (imported !== undefined) return imported;
  }
  const ofKubemq = importKubemqFile(file);
  if (ofKubemq !== undefined) return ofKubemq;
  if (HCL.test(file.text))
    throw new ContentError('this looks like a Terraform file. Its name must end with .tf');
  const other = otherFormatOf(file.text, 'import');
  if (other !== undefined) throw new ContentError(other);
  throw (
    file.syntaxError ?? new ContentError(`the format is not recognized. Give one of these: ${KNOWN_FORMATS}`)
  );
}
