import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import type { ConnectorContext } from '../../kit/connector.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import type { Actor, ConnectorResources } from '../../kit/resources/resources.ts';
import { statusOf } from '../errors.ts';
import type { Page } from '../rest/gateway.ts';
import { replyError } from '../rest/responses.ts';
import { DEFINITION_KIND, SCHEMA_KIND } from '../schemas/records.ts';
import type { GcpServices } from '../services.ts';

const RESET: Actor = { client: BROKER_ITSELF, senderId: 'reset' };

/** The two POST routes of Google's emulator, by path. They take no credentials, so they refuse where clients need any. */
export function emulatorControls(
  { identity, clients, lifetime, relaxed }: ConnectorContext,
  services: GcpServices,
  resources: () => ConnectorResources,
): ReadonlyMap<string, Page> {
  // One at a time, or two resets would both try to delete the same topic.
  let last = Promise.resolve();
  const control =
    (answer: string, run: () => Promise<void> | void): Page =>
    async (request: HeadRequest) => {
      if (identity.required || clients.hasRules) {
        const details = `${request.url} is not available while authentication or authorization is enabled.`;
        replyError(request, { code: status.PERMISSION_DENIED, details });
        return;
      }
      relaxed.warn(
        'CONNECTORS_PUB_SUB_EMULATOR_CONTROLS',
        true,
        `A client calls POST ${request.url} of the Pub/Sub emulator.`,
      );
      last = last.then(run).then(
        () => request.reply(200, ['Content-Type', 'text/plain; charset=UTF-8'], answer),
        (error: unknown) => replyError(request, statusOf(error)),
      );
      await last;
    };
  return new Map([
    ['/reset', control('Resetting...\n', () => deleteEverything(services, resources()))],
    // The stop begins once the answer has been written.
    ['/shutdown', control('Shutting down...\n', () => void setImmediate(() => lifetime?.requestStop()))],
  ]);
}

/** Deletes the snapshots, subscriptions, topics and schemas of all projects. */
async function deleteEverything(
  { broker, snapshots }: GcpServices,
  { collections }: ConnectorResources,
): Promise<void> {
  for (const snapshot of [...snapshots.list('')]) await broker.change(snapshots.deletion(snapshot));
  for (const kind of ['pubsub-subscription', 'pubsub-topic']) {
    const collection = collections.find((one) => one.kind === kind);
    for (const resource of [...(collection?.list('') ?? [])])
      if (collection?.get(resource.id) !== undefined) await collection.operations?.delete(RESET, resource);
  }
  for (const kind of [SCHEMA_KIND, DEFINITION_KIND])
    for (const { key } of [...broker.registry.list(kind)]) await broker.change([{ do: 'remove', kind, key }]);
}
