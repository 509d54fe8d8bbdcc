import type * as v from 'valibot';
import {
  ADVANCED,
  field,
  KEY_FIELD,
  NATIVE_KINDS,
  type DefinitionField,
} from '../../connectors/kit/resources/resource-kinds.ts';
import {
  linkTo,
  registryCollection,
  type ConnectorResources,
  type Resource,
  type ResourceLink,
  type ResourceOperations,
} from '../../connectors/kit/resources/resources.ts';
import { isAdministrator } from '../../connectors/kit/access/administrator.ts';
import { isVisible } from '../../connectors/kit/resources/resource-manager.ts';
import type { TraceMention } from '../../connectors/kit/resources/trace-mentions.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { BrokerError } from '../../core/errors.ts';
import { routeChanges } from './definition.ts';
import { filterText } from './filter.ts';
import type { RouteHost } from './host.ts';
import { linkToEnd, nameOf, sourceName, targetName, type EndpointName, type Lookup } from './names.ts';
import { deadLetterQueueOf, ROUTE, ROUTE_KIND, type RouteRecord } from './records.ts';
import { retryOnConflict } from '../../core/registry/conflicts.ts';
import { BY_SOURCE } from '../../core/queue-state.ts';
import type { RegistryEntry, RegistryIndex } from '../../core/registry/types.ts';

const FIELDS: readonly DefinitionField[] = [
  field('name', 'text', 'Letters, digits, _, . and -. Default: made from the source and the target.', {
    fixed: true,
  }),
  field(
    'from',
    'text',
    "The channel name of the source, with its protocol's prefix. A queue's messages are moved, and all others are copied.",
    KEY_FIELD,
  ),
  field('to', 'text', 'The channel name of the target. The route waits while it does not exist.', {
    required: true,
  }),
  field('filter.attributes', 'map', 'Only messages with these attribute values pass. * stands for any text.'),
  field('filter.key', 'text', 'Only messages with this key pass. * stands for any text.', ADVANCED),
  field('filter.body', 'json', 'Only messages whose JSON body matches this event pattern pass.', ADVANCED),
  field('paused', 'boolean', 'Holds the messages back until this is turned off.'),
  field(
    'key',
    'text',
    'Replaces the key of every message, for example to set a routing key. {key} stands for the old one.',
    ADVANCED,
  ),
  field('start', 'text', 'Where it begins in a log: new (the default), first, or an ISO 8601 time.', {
    ...ADVANCED,
    fixed: true,
  }),
  field('keepTypes', 'boolean', 'Keeps the types of attributes between protocols.', ADVANCED),
  field('encode', 'boolean', 'Encodes a body or attributes that the target would refuse.', ADVANCED),
  field('decode', 'boolean', "Converts keys and values that name a registry's schema to JSON.", ADVANCED),
  field(
    'standardJson',
    'boolean',
    'With decode, writes Any and unions of records as standard JSON.',
    ADVANCED,
  ),
  field('fromKind', 'text', 'The kind of the source, if two resources have its name.', {
    ...ADVANCED,
    fixed: true,
  }),
  field('toKind', 'text', 'The kind of the target, if two resources have its name.', ADVANCED),
];

/** Routes by each channel that they link to. */
const BY_CHANNEL: readonly RegistryIndex[] = [
  BY_SOURCE,
  { kind: ROUTE_KIND, groupOf: ({ value }) => (value as RouteRecord).definition.to },
  { kind: ROUTE_KIND, groupOf: ({ key }) => deadLetterQueueOf(key) },
];

/** A route is the consumer at its source, the sender at its target, and the first subject of the reasons that it gives. */
function routesNamedIn({ consumer = '', client = '', reason = '' }: TraceMention): readonly string[] {
  return [consumer, client, reason].flatMap(
    (text) => /^(?:by |the filter of )?route[ :]([\w.-]+)/.exec(text)?.[1] ?? [],
  );
}

/** Routes as resources. `lookup` has the resources of the connectors. */
export function routeResources(lookup: Lookup, host: RouteHost): ConnectorResources {
  const resourceOf = (name: string, record: RouteRecord): Resource => {
    const { definition } = record;
    const source = sourceName(lookup, record);
    const target = targetName(lookup, record);
    const deadLetters = lookup.broker.queueStats(deadLetterQueueOf(name))?.channel;
    const links = (): readonly ResourceLink[] => [
      linkToEnd(lookup, 'source', source),
      linkToEnd(lookup, 'target', target),
      ...linkTo('dead-letter', NATIVE_KINDS.queue, deadLetters),
    ];
    const flow = host.running?.sharing.flowOf(record);
    return {
      kind: ROUTE,
      id: name,
      type: ROUTE,
      name,
      channel: source.channel,
      role: 'route',
      usesLog: false,
      owner: record.owner,
      isVisibleTo: (client) => sees(client, source) && sees(client, target),
      routing: () => ({
        links: links(),
        filter: filterText(definition.filter),
        inactive: definition.paused === true ? 'paused' : undefined,
      }),
      describe: () => ({
        definition: {
          ...definition,
          ...(needsKind(lookup, source) && { fromKind: source.kind }),
          ...(needsKind(lookup, target) && { toKind: target.kind }),
        },
        links: links().map(({ missingName: _name, ...link }) => link),
      }),
      ...(flow && { flow }),
    };
  };
  return {
    collections: [
      {
        kind: ROUTE,
        description: {
          protocolName: 'Routes',
          type: ROUTE,
          role: 'route',
          edge: 'route',
          linksTo: lookup.manager.kinds,
          replacedStructures: ['filter'],
          fields: FIELDS,
        },
        ...registryCollection<RouteRecord>(lookup.broker.registry, ROUTE_KIND, resourceOf),
        hiddenInTrace: (client) => {
          const isHidden = (name: string): boolean => {
            const record = lookup.broker.registry.get<RouteRecord>(ROUTE_KIND, name)?.value;
            return record === undefined
              ? !isAdministrator(client)
              : !isVisible(resourceOf(name, record), client);
          };
          const known = new Map<string, boolean>();
          return (mention) =>
            routesNamedIn(mention).some((name) => known.getOrInsertComputed(name, isHidden));
        },
        linkedTo: (_relation, end) => routesAt(lookup, end).map(({ key, value }) => resourceOf(key, value)),
        operations: operationsOf(lookup, host),
      },
    ],
    find: () => undefined,
  };
}

/** The routes that may link to a resource. */
function routesAt({ broker }: Lookup, end: Resource): readonly RegistryEntry<RouteRecord>[] {
  // Its name can be spelled in several ways.
  if (end.isImplicit === true) return broker.registry.list(ROUTE_KIND);
  const channels = end.partitions?.() ?? [end.channel];
  const names = channels.flatMap((channel) => [
    channel,
    ...broker.aliases(channel).map(({ alias }) => alias),
  ]);
  const routes = names.flatMap((name) =>
    BY_CHANNEL.flatMap((index) => [...broker.registry.scanGroup<RouteRecord>(index, name)]),
  );
  return [...new Set(routes)];
}

/** Whether an exported definition must name the kind, because the name alone does not lead to it. */
function needsKind(lookup: Lookup, end: EndpointName): boolean {
  return end.kind !== undefined && end.kind !== linkToEnd(lookup, 'source', { ...end, kind: undefined }).kind;
}

function sees(client: Client, { channel }: EndpointName): boolean {
  return client.sees('queue', channel) || client.sees('log', channel);
}

function operationsOf(
  { broker }: Lookup,
  host: RouteHost,
): ResourceOperations<v.InferOutput<typeof routeChanges>> {
  const load = () => Promise.all([import('./changes.ts'), host.load()]);
  const stored = (name: string): RouteRecord | undefined =>
    broker.registry.get<RouteRecord>(ROUTE_KIND, name)?.value;
  return {
    schema: routeChanges,
    keyFields: ['name', 'from', 'fromKind', 'start'],
    idOf: nameOf,
    async create({ client }, { to, ...rest }) {
      if (to === undefined) throw new BrokerError('invalid-argument', 'Invalid route: to is missing');
      const [{ putRoute }, running] = await load();
      const name = nameOf({ ...rest, to });
      if (stored(name) !== undefined)
        throw new BrokerError(
          'already-exists',
          `The route '${name}' exists already. Update it, or choose another name.`,
        );
      await putRoute(running, client, { ...rest, to }, 'by-hand');
    },
    async update({ client }, name, changes, cleared) {
      const [{ putRoute }, running] = await load();
      // The running route may be storing the kind of an end.
      await retryOnConflict(broker, async () => {
        const current = stored(name)?.definition;
        if (current === undefined) throw new BrokerError('not-found', `There is no route '${name}'.`);
        await putRoute(
          running,
          client,
          {
            ...cleared.without(current),
            ...changes,
            to: changes.to ?? current.to,
            fromKind: current.fromKind,
          },
          'by-hand',
        );
      });
    },
    mayAlsoDelete: ({ id }) => [{ kind: NATIVE_KINDS.queue, id: deadLetterQueueOf(id) }],
    async delete({ client }, { id }) {
      const [{ deleteRoute }, running] = await load();
      await retryOnConflict(broker, () => deleteRoute(running, client, id, 'with-dead-letters'));
    },
  };
}
