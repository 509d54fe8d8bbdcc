import type { ContentError } from '../../input/files/problem.ts';
import type { Environment } from '../../input/files/variables.ts';
import type { Table } from '../../input/schemas/read.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ImportedUserList } from './access/identity.ts';
import type { TerraformMapping } from './terraform.ts';
import type { MigrationCommand } from './migration.ts';

/** What the user says about files whose content depends on it. */
export interface ImportOptions {
  /** A Serverless Framework stage or a GoAws environment. */
  readonly stage?: string | undefined;
  /** Values of template parameters. */
  readonly parameters: ReadonlyMap<string, string>;
  /** The Lambda Invoke API that runs a template's functions. */
  readonly lambdaEndpoint?: string | undefined;
  readonly environment: Environment;
  /** Take no setting of the broker, such as its region, from a variable that the file does not name. */
  readonly isPrivate?: boolean;
  /** Whether a switch is on in the broker that imports the files, by its key. Absent when the files are only converted. */
  readonly isOn?: (key: string) => boolean;
}

/** A file of another tool. */
export interface ForeignFile {
  readonly path: string;
  readonly text: string;
  /** The text as `parseYaml` reads it with `keepTags`. Undefined when it is neither YAML nor JSON. */
  readonly data: unknown;
  /** Why the text is neither YAML nor JSON. It counts only if the file is in no other syntax either. */
  readonly syntaxError?: ContentError;
}

export interface ImportedFile {
  /** Values by setting key, as a configuration file would have them. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** One line for each thing that was left out or changed. */
  readonly notes: readonly string[];
  /** The parameters that messaging resources need and that have no value, also those that no note names. */
  readonly missingParameters?: readonly string[];
}

/**
 * Converts `file`. `together` has all files of the import, `file` among them, so that one can use what another exports. It is the same
 * array in every call. Resolves to undefined when it does not recognize the file. Rejects with ContentError or FileError when the file is
 * invalid.
 */
export type Importer = (
  file: ForeignFile,
  options: ImportOptions,
  together: readonly ForeignFile[],
) => Promise<ImportedFile | undefined>;

/** How a connector converts the files of the products that it replaces. */
export interface ImportSupport {
  /** Each completes "Give …". */
  readonly formats?: readonly string[];
  load?(): Promise<Importer>;
  readonly migration?: MigrationCommand;
  readonly readUsers?: (broker: Broker) => Promise<ImportedUserList>;
  loadTerraform?(): Promise<TerraformMapping>;
  /** By setting key, the fields that tell the entries of a list apart, where the name is not enough. */
  readonly keyFields?: Readonly<Record<string, readonly string[]>>;
  /**
   * The paths of the files to import from a folder that the user has given, or none if the folder is not of a known kind. Rejects with
   * ContentError or FileError.
   */
  filesIn?(folder: string): Promise<readonly string[]>;
}

/** The fields that have a value. Empty texts, lists and maps have none, because many formats write absent arguments that way. */
export function filled(table: Table): Table {
  const isEmpty = (value: unknown): boolean =>
    value === undefined ||
    value === '' ||
    (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
  return Object.fromEntries(Object.entries(table).filter(([, value]) => !isEmpty(value)));
}
