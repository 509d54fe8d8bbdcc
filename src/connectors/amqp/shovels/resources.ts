import * as v from 'valibot';
import { isIdentified } from '../../../core/access/authority.ts';
import { NO_HOST, ACCESSES } from '../../../core/access/resource.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import { field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.ts';
import {
  linkTo,
  registryCollection,
  type Actor,
  type ConnectorResources,
  type Resource,
  type ResourceLink,
  type ResourceOperations,
} from '../../kit/resources/resources.ts';
import { filledText, structure, tableOf } from '../../../input/schemas/shapes.ts';
import { resourceKey } from '../topology/records.ts';
import { putShovel, removeShovel } from './changes.ts';
import { InvalidShovel, planOf, type EndpointPlan } from './plan.ts';
import { SHOVEL, SHOVEL_KIND, type ShovelRecord } from '../model/shovels.ts';
import { shownValue } from './uri.ts';
import type { AdminContext } from './running.ts';
import { ownerOf } from '../../../core/access/owner.ts';

/** Whoever has every right to this name is an administrator of the management API too. */
const ALL_OF_AMQP = 'amqp' as ChannelName;

const DESCRIPTION: KindDescription = {
  protocolName: 'AMQP 0-9-1',
  type: 'AMQP shovel',
  role: 'route',
  linksTo: ['amqp-exchange', 'amqp-queue'],
  fields: [
    field('name', 'text', 'Up to 255 bytes.', KEY_FIELD),
    field('vhost', 'text', 'The virtual host.', { default: '/', fixed: true }),
    field(
      'value',
      'json',
      "RabbitMQ's definition, with src-uri, src-queue, dest-uri and dest-queue. The URI amqp:// means this broker.",
      {
        required: true,
      },
    ),
  ],
};

const DEFINITION = structure({
  name: filledText,
  vhost: v.optional(filledText, '/'),
  value: tableOf(v.unknown()),
});

/** Adds the shovels. Without the `context` of a running connector, they can only be read. */
export function withShovels(
  resources: ConnectorResources,
  registry: RegistryView,
  context?: AdminContext,
): ConnectorResources {
  const collection = {
    kind: SHOVEL,
    description: DESCRIPTION,
    ...registryCollection<ShovelRecord>(registry, SHOVEL_KIND, (id, record) =>
      resourceOf(id, record, context),
    ),
    operations: context && operationsOf(context),
  };
  return { ...resources, collections: [...resources.collections, collection] };
}

function resourceOf(
  id: string,
  { vhost, name, value, owner }: ShovelRecord,
  context: AdminContext | undefined,
): Resource {
  const routing: Resource['routing'] = () => {
    const { source, destination } = planOf(value);
    const remote = destination.uris.filter((uri) => uri.remote !== undefined);
    return {
      links: [...linksOf('source', source), ...linksOf('target', destination)],
      endpoints: remote.map(({ shown }) => ({ kind: 'endpoint', name: shown, relation: 'push' })),
    };
  };
  const status = () => context?.shovels.statusOf(id);
  return {
    kind: SHOVEL,
    id,
    type: DESCRIPTION.type,
    name,
    channel: ALL_OF_AMQP,
    role: 'route',
    usesLog: false,
    owner,
    isVisibleTo: isAdministrator,
    routing,
    describe: () => ({ definition: { name, vhost, value: shownValue(value) }, links: routing().links }),
    ...(context !== undefined && {
      flow: { channels: [], backlog: () => status()?.pending ?? 0, problem: () => status()?.reason },
    }),
  };
}

/** Only an endpoint in this broker is a resource. */
function linksOf(
  relation: ResourceLink['relation'],
  { uris, queue, exchange }: EndpointPlan,
): readonly ResourceLink[] {
  const name = queue ?? exchange ?? '';
  const local = uris.find(({ remote }) => remote === undefined);
  const id = local === undefined || name === '' ? undefined : resourceKey(local.vhost, name);
  return linkTo(relation, queue === undefined ? 'amqp-exchange' : 'amqp-queue', id);
}

export function isAdministrator(client: Pick<Client, 'may'>): boolean {
  return ACCESSES.every((access) => client.may({ kind: 'queue', access, channel: ALL_OF_AMQP }));
}

export function requireAdministrator({ client }: Pick<Actor, 'client'>): void {
  for (const access of ACCESSES) client.require('queue', access, ALL_OF_AMQP);
}

function operationsOf(context: AdminContext): ResourceOperations<v.InferOutput<typeof DEFINITION>> {
  const put = async ({ client }: Actor, definition: v.InferOutput<typeof DEFINITION>): Promise<void> => {
    try {
      context.topology.vhosts.open(definition.vhost);
      await putShovel(context, {
        ...definition,
        owner: isIdentified(client) ? ownerOf(client) : undefined,
        origin: client.origin ?? NO_HOST,
      });
    } catch (caught) {
      throw caught instanceof InvalidShovel
        ? new BrokerError('invalid-argument', `Invalid shovel: ${caught.message}`)
        : caught;
    }
  };
  return {
    schema: DEFINITION,
    keyFields: ['name', 'vhost'],
    idOf: ({ vhost, name }) => resourceKey(vhost, name),
    async create(actor, definition) {
      requireAdministrator(actor);
      const { vhost, name } = definition;
      if (context.broker.registry.get(SHOVEL_KIND, resourceKey(vhost, name)) !== undefined)
        throw new BrokerError(
          'already-exists',
          `The shovel '${name}' exists already. Update it, or choose another name.`,
        );
      await put(actor, definition);
    },
    async update(actor, _id, definition) {
      requireAdministrator(actor);
      await put(actor, definition);
    },
    async delete(actor, { id }) {
      requireAdministrator(actor);
      await removeShovel(context, id);
    },
  };
}
