import { BrokerError } from '../../../../core/errors.js';
import type { Table } from '../../../../input/schemas/read.js';
import { isFromRabbitMq4, RABBITMQ_4_DEFAULTS } from '../../rabbitmq-versions.js';
import type { Api } from '../../management/api.js';
import { readDefinitions } from '../../management/definitions/definitions-file.js';
import { importDefinitions, rehearseImport } from '../../management/definitions/definitions-import.js';
import { entriesOf, textOf } from '../../management/definitions/entries.js';
import type { Caller } from '../../management/known-users.js';
import { planOf } from '../../shovels/plan.js';
import { SHOVEL_KIND, type ShovelRecord } from '../../shovels/records.js';
import { labelOf, type Answers, type Requests } from '../steps.js';
import { describeAdditions } from './additions.js';
import { differencesOf } from './differences.js';
import { withoutExisting } from './existing.js';
import { reviewHeldMessages } from './held-messages.js';
import { describeAddedUsers, migratedUsers, rememberUsers } from './users.js';

/** Says what an import would do, and changes nothing. */
export async function planImport(
  api: Api,
  caller: Caller,
  request: Requests['plan'],
): Promise<Answers['plan']> {
  await refuseOwnConnection(api, request.connection);
  const { values } = readDefinitions(Buffer.from(request.definitions));
  const { file, kept } = withoutExisting(api, values);
  const { skipped, conflicts, result } = await rehearseImport(api, caller, file);
  const differences = await differencesOf(api, result, values);
  if (isFromRabbitMq4(values))
    for (const vhost of entriesOf(values, 'vhosts'))
      result.context.topology.vhosts
        .known(textOf(vhost, 'name'))
        ?.limitDeliveries(RABBITMQ_4_DEFAULTS.quorumDeliveryLimit);
  const held = await reviewHeldMessages(api, result, values);
  const migrated = migratedUsers(api);
  // A first run adds everything, so its counts say enough.
  const mayBeLaterRun = migrated.length > 0 || held.existing.length > 0;
  return {
    conflicts: [...conflicts, ...held.conflicts, ...shovelsInto(api, request.address)],
    skipped: [...kept, ...skipped.map((one) => `${labelOf(one, one.kind)}: ${one.reason}`)],
    differences,
    existing: held.existing,
    users: describeAddedUsers(result, file),
    additions: mayBeLaterRun ? await describeAdditions(api, result, file) : [],
    migrated,
  };
}

export async function importPart(
  api: Api,
  caller: Caller,
  { definitions }: Requests['import'],
): Promise<object> {
  const { values } = readDefinitions(Buffer.from(definitions));
  await importDefinitions(api, caller, withoutExisting(api, values).file);
  await rememberUsers(api, values);
  // An earlier import may have brought the same `guest`, without its restriction.
  const guest = entriesOf(values, 'users').some(({ name }) => name === 'guest') && api.users.user('guest');
  if (guest && api.users.needsPermissions('guest') && guest.imported !== 'secured')
    await api.users.putUser({ ...guest, imported: 'migrated' });
  if (isFromRabbitMq4(values)) await limitDeliveries(api, entriesOf(values, 'vhosts'));
  return {};
}

/** An argument would make the applications' declarations fail, and a policy would hide theirs. So the virtual host gets the default. */
async function limitDeliveries({ context: { topology } }: Api, vhosts: readonly Table[]): Promise<void> {
  const { quorumDeliveryLimit } = RABBITMQ_4_DEFAULTS;
  for (const vhost of vhosts) await topology.vhosts.create(textOf(vhost, 'name'), { quorumDeliveryLimit });
  if (vhosts.length > 0) await topology.completeStrategies();
}

async function refuseOwnConnection(api: Api, name: string): Promise<void> {
  for (const { views } of await api.clients(undefined, { view: 'connection' })) {
    if (name !== '' && views[0]?.['user_provided_name'] === name)
      throw new BrokerError(
        'precondition',
        "The AMQP address leads to this Polymq itself. Give RabbitMQ's with --amqp.",
      );
  }
}

function shovelsInto({ context }: Api, address: string): readonly string[] {
  return context.broker.registry
    .list<ShovelRecord>(SHOVEL_KIND)
    .map(({ value }) => value)
    .filter(({ value }) =>
      planOf(value).destination.uris.some(
        ({ remote }) => remote && `${remote.host}:${remote.port}` === address,
      ),
    )
    .map(
      (shovel) =>
        `${labelOf(shovel, 'shovel')} in Polymq sends to this RabbitMQ, so messages could circle. Delete it`,
    );
}
