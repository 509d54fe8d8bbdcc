import { InvalidArgumentError, type Command } from 'commander';
import type * as v from 'valibot';
import { tryParseJson } from '../../../base/json.ts';
import { addApi, ApiClient, inPath, withQuery } from '../client/api-client.ts';
import { responses } from '../client/response-fields.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { table } from '../terminal/table.ts';

const PAGE_SUBJECTS = 1000;
/** The subjects of an external registry whose latest version is fetched, each with requests of its own. */
const FETCHED_SUBJECTS_MAX = 100;

interface Options {
  readonly search?: string;
  readonly schemaVersion?: number;
  readonly json?: boolean;
}

export function versionNumber(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError('It must be a whole number from 1.');
  return Number(text);
}

/** `polymq schemas [subject]`. */
export function schemasCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('schemas [subject]'), terminal)
    .description("list the subjects of the schema registry, or print one subject's schema")
    .option('--search <text>', 'list only the subjects with this text in their name')
    .option('--schema-version <number>', 'print this version in place of the latest', versionNumber)
    .option('--json', 'print one JSON object per line')
    .action(async (subject: string | undefined) => {
      const options = command.opts<Options>();
      if (subject === undefined ? options.schemaVersion !== undefined : options.search !== undefined)
        throw new CommandFailure(EXIT.usage, [
          '--schema-version needs a subject, and --search cannot be used with one.',
        ]);
      const api = new ApiClient(command);
      await (subject === undefined ? list(api, terminal, options) : show(api, terminal, subject, options));
    });
}

async function list(api: ApiClient, terminal: Terminal, { search, json }: Options): Promise<void> {
  const subjects: v.InferOutput<typeof responses.Subject>[] = [];
  for (let hasMore = true; hasMore;) {
    const query = { search, offset: String(subjects.length), max: String(PAGE_SUBJECTS) };
    const page = await api.get(responses.SubjectPage, withQuery('subjects', query));
    hasMore = subjects.push(...page.subjects) < page.total && page.subjects.length > 0;
  }
  for (const [index, subject] of subjects.slice(0, FETCHED_SUBJECTS_MAX).entries()) {
    if (subject.id !== undefined) continue;
    // A subject that cannot be read stays in the list, and the note below counts it.
    const latest = await api
      .get(responses.SubjectVersion, `subjects/${inPath(subject.name)}`)
      .catch(() => undefined);
    if (latest !== undefined)
      subjects[index] = { ...subject, type: latest.type, version: latest.version, id: latest.id };
  }
  const unread = subjects.filter(({ id }) => id === undefined).length;
  if (unread > 0)
    terminal.error(
      `The latest version of ${unread} of the subjects was not read. Of an external registry, the list reads at most ${FETCHED_SUBJECTS_MAX}. Use --search, or name a subject.\n`,
    );
  if (json === true) for (const subject of subjects) terminal.out(`${JSON.stringify(subject)}\n`);
  else if (subjects.length === 0) terminal.error('There are no subjects.\n');
  else
    terminal.out(
      table(subjects, [
        { heading: 'SUBJECT', value: ({ name }) => name },
        { heading: 'TYPE', value: ({ type = '-' }) => type },
        { heading: 'VERSION', value: ({ version = '-' }) => version },
        { heading: 'ID', value: ({ id = '-' }) => id },
        { heading: 'TOPIC', value: ({ channel = '-' }) => channel },
      ]),
    );
}

/** Only the schema goes to standard output, so that it can be saved as a file. */
async function show(
  api: ApiClient,
  terminal: Terminal,
  subject: string,
  { schemaVersion, json }: Options,
): Promise<void> {
  const path = withQuery(`subjects/${inPath(subject)}`, { version: schemaVersion?.toString() });
  const found = await api.get(responses.SubjectVersion, path);
  if (json === true) {
    terminal.out(`${JSON.stringify(found)}\n`);
    return;
  }
  const { version, versions, type, id, references, schema } = found;
  terminal.error(`Version ${version} (${type}, id ${id}). All versions: ${versions.join(', ')}.\n`);
  for (const one of references)
    terminal.error(`It refers to ${one.name}: version ${one.version} of ${one.subject}.\n`);
  terminal.out(`${indented(schema).trimEnd()}\n`);
}

/** A schema that parsing would change, as it does a large number, stays on one line. */
function indented(schema: string): string {
  const parsed = tryParseJson(schema);
  return parsed !== undefined && JSON.stringify(parsed) === schema
    ? JSON.stringify(parsed, undefined, 2)
    : schema;
}
