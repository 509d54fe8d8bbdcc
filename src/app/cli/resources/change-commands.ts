// `polymq resources create`, `update`, `purge` and `delete`.
import type { Command } from 'commander';
import * as v from 'valibot';
import { repeated } from '../broker/import-options.ts';
import { ApiClient, ApiRefusal, inPath, withQuery } from '../client/api-client.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { addDefinitionOptions, definitionOf } from './definition-options.ts';
import { PRECONDITION_FAILED } from './delete-queue.ts';
import { addDryRun, dryRun, needsYes, printsDryRun, printStatement, report, withReport } from './reports.ts';
import { detail, printDetail } from './resource-output.ts';
import { findResource } from './resource-path.ts';

export type Define = (usage: string, description: string) => Command;

const changed = v.looseObject({ ...detail.entries, report });
const purgeAnswer = v.object({ ...fieldsOf(responses.PurgeResult, 'purged'), report });

export function changingCommands(define: Define, terminal: Terminal): void {
  definingCommands(define, terminal);
  purgeCommand(define, terminal);
  deleteCommand(define, terminal);
}

function definingCommands(define: Define, terminal: Terminal): void {
  const print = (command: Command, resource: v.InferOutput<typeof changed>): void => {
    if (command.opts()['json'] !== true) printStatement(terminal, command, resource.report, resource);
    printDetail(terminal, command, resource);
  };

  const create = addDryRun(addDefinitionOptions(define('create <kind> [name]', 'create a resource'))).action(
    async (kind: string, name?: string) => {
      const api = new ApiClient(create);
      const definition = await definitionOf(api, create, { kind, name });
      if (await printsDryRun(terminal, create, api, { action: 'create', kind, definition })) return;
      print(create, await api.post(changed, `resources/${inPath(kind)}?report=true`, definition));
    },
  );

  const update = addDryRun(
    addDefinitionOptions(define('update <kind> <name>', 'change the given fields of a resource')).option(
      '--unset <field>',
      'return a field to its default, or remove an entry such as tags.team; repeatable',
      repeated,
    ),
  ).action(async (kind: string, name: string) => {
    const api = new ApiClient(update);
    const definition = await definitionOf(api, update, { kind });
    if (Object.keys(definition).length === 0)
      throw new CommandFailure(EXIT.usage, ['Say what to change with --set, --unset or --file.']);
    const { key, path } = await findResource(api, kind, name);
    if (await printsDryRun(terminal, update, api, { action: 'update', ...key, definition })) return;
    print(update, await api.patch(changed, `${path}?report=true`, definition));
  });
}

/** Without `--yes`, fails with the dry run if messages would be lost. */
async function requireConfirmed(command: Command, api: ApiClient, request: object): Promise<void> {
  if (command.opts()['yes'] === true) return;
  const planned = await dryRun(api, request);
  if (planned.losesMessages) throw needsYes(planned);
}

function purgeCommand(define: Define, terminal: Terminal): void {
  const command = addDryRun(
    define(
      'purge <kind> <name>',
      "delete a queue's ready and delayed messages, or the records of a topic with partitions",
    ),
  )
    .option('--in-flight', 'also delete messages that were delivered but not yet acknowledged')
    .option('-y, --yes', 'confirm the purge')
    .action(async (kind: string, name: string) => {
      const api = new ApiClient(command);
      const { key, path } = await findResource(api, kind, name);
      const scope = { inFlight: command.opts()['inFlight'] === true };
      const request = { action: 'purge', ...key, ...scope };
      if (await printsDryRun(terminal, command, api, request)) return;
      await requireConfirmed(command, api, request);
      const { purged, report: done } = await api.post(purgeAnswer, `${path}/purge?report=true`, scope);
      printStatement(terminal, command, done, { ...purged, report: done });
    });
}

function deleteCommand(define: Define, terminal: Terminal): void {
  const command = addDryRun(define('delete <kind> <name>', 'delete a resource and its messages'))
    .option('-y, --yes', 'delete it even if that deletes messages')
    .action(async (kind: string, name: string) => {
      const api = new ApiClient(command);
      const { key, path } = await findResource(api, kind, name);
      const request = { action: 'delete', ...key };
      if (await printsDryRun(terminal, command, api, request)) return;
      await requireConfirmed(command, api, request);
      // A message may have come since the dry run.
      const ifEmpty = command.opts()['yes'] === true ? undefined : 'true';
      const { report: done } = await api
        .delete(withReport, withQuery(path, { ifEmpty, report: 'true' }))
        .catch(async (error: unknown) => {
          if (error instanceof ApiRefusal && error.status === PRECONDITION_FAILED)
            await requireConfirmed(command, api, request);
          throw error;
        });
      printStatement(terminal, command, done, { kind, name, deleted: true, report: done });
    });
}
