// KubeMQ's config.yaml.
import type { ImportedFile } from '../../../connectors/kit/importer.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { convertVariables } from './convert-variables.ts';
import { fieldsOf, variableNameOf, type Field, type Variable } from './fields.ts';

/** The keys whose variable has another name than their path. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ['configdata', 'CONFIG'],
  ['key', 'KUBEMQ_TOKEN'],
  ['license', 'KUBEMQ_LICENSE_DATA'],
  ['licensefilename', 'LICENSE_KEY_FILENAME'],
  ['connectors.aws.credentials', 'CONNECTORS_AWS_CREDENTIALS_DATA'],
]);

/** Throws ContentError. */
export function importConfigFile(document: Table): ImportedFile {
  // The section `client` configures KubeMQ's command line, and not its server.
  const fields = fieldsOf(document).filter(({ path }) => path[0]?.toLowerCase() !== 'client');
  const { settings, notes } = convertVariables(fields.map(variableOf));
  return { settings: Object.fromEntries(settings), notes };
}

function variableOf(field: Field): Variable {
  return { ...field, name: RENAMED.get(field.path.join('.').toLowerCase()) ?? variableNameOf(field.path) };
}
