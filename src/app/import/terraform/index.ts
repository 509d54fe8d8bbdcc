import type { ImportedFile, ImportOptions } from '../../../connectors/kit/importer.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { NotKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import type { TerraformProject } from '../../../connectors/kit/terraform.ts';
import { DESCRIPTORS } from '../../serving/connectors.ts';
import { noteMissingVariables, ResourceReader } from './block.ts';
import { Configuration, type Root } from './configuration.ts';
import { Providers, type Resources } from './providers.ts';
import { Shown } from './shown.ts';
import { withParser } from './syntax/parser-thread.ts';

/** Converts a root module. Rejects with FileError or ContentError. */
export async function importConfiguration(root: Root, options: ImportOptions): Promise<ImportedFile> {
  const providers = await loadProviders(options);
  return withParser((parse) => convert(providers, (note) => new Configuration(root, parse, providers, note)));
}

/** Converts a state or a plan. Rejects with ContentError. */
export async function importShown(data: Table, options: ImportOptions): Promise<ImportedFile> {
  const providers = await loadProviders(options);
  return convert(providers, (note) => new Shown(data, providers, note));
}

async function loadProviders(options: ImportOptions): Promise<Providers> {
  const mappings = DESCRIPTORS.flatMap(({ importer }) => importer?.loadTerraform?.() ?? []);
  return new Providers(await Promise.all(mappings), options);
}

function convert(providers: Providers, read: (note: (line: string) => void) => Resources): ImportedFile {
  const notes = new Set<string>();
  const resources = read((line) => notes.add(line));
  const project: TerraformProject = {
    each(type, visit) {
      const visited = resources.instancesOf(type).map((instance) => {
        if (instance === undefined) return false;
        const resource = new ResourceReader(instance, resources);
        const result = orUnknown(() => visit(resource));
        if (!(result instanceof NotKnown)) return true;
        notes.add(`${resource.place}: skipped: ${result.message}`);
        noteMissingVariables(instance.arguments, resources);
        return false;
      });
      return !visited.includes(false);
    },
  };
  const used = providers.mappings.filter(({ types }) => types.some((type) => resources.has(type)));
  if (used.length === 0) notes.add('no messaging resource was found');
  const parts = used.map((mapping) => mapping.convert(project, providers.options));
  return {
    settings: Object.fromEntries(parts.flatMap(({ settings }) => Object.entries(settings))),
    notes: [...notes, ...parts.flatMap((part) => part.notes)],
    missingParameters: [...resources.missing],
  };
}
