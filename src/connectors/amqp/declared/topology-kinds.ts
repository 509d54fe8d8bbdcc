// Declared exchanges, queues and bindings. None is changed in place, because clients declare them again with the same arguments.
import { isDeepStrictEqual } from 'node:util';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError, invalidArgument } from '../../../core/errors.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import { FixedFields, type DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState } from '../../kit/declared/states.ts';
import {
  type ConnectorResources,
  type Definition,
  type ResourceLink,
} from '../../kit/resources/resources.ts';
import { DELAYS_SUFFIX } from '../config.ts';
import { tableToJson } from '../mapping/json-headers.ts';
import { PREFIX } from '../mapping/queue-channel.ts';
import { typeOfSetting, withDefaultType } from '../mapping/queue-type.ts';
import { isDelayed, type Exchange, type Queue } from '../model/types.ts';
import type { AdminContext } from '../shovels/running.ts';
import { resourceKey } from '../topology/records.ts';
import { delayQueueOf } from '../topology/stream-delays.ts';
import { Vhost } from '../topology/vhost.ts';
import { decodeString, type FieldTable } from '../wire/field-table.ts';
import { inVhost, partsOfId } from './present.ts';
import { deadLetterTargetOf } from './resources.ts';
import { tableOf, type Declared } from './topology.ts';

export function exchangeKind(context: AdminContext, resources: ConnectorResources): DeclaredKind {
  const usual = collectionKind(resources, 'amqp-exchange', {
    async conform(_actor, id, definition) {
      const wanted = definition as Declared<'exchanges'>;
      requireSame(kind.present(id)?.state ?? {}, stateOf(wanted, tableOf(wanted.arguments)));
    },
    present({ id }, { state, links }) {
      const [vhost = ''] = partsOfId(id);
      const exchange = exchangeAt(context, id) as Exchange;
      const alternate = decodeString(exchange.arguments.get('alternate-exchange'));
      const own = alternate
        ? [namedLink('alternate', vhost, { kind: 'amqp-exchange', name: alternate })]
        : [];
      return {
        state: stateOf(state, exchange.arguments),
        links: own.length > 0 ? own : existingLinks(context, links),
        queues: isDelayed(exchange) ? [delayChannelOf(context, vhost)] : [],
        isTemporary: isTemporary(exchange),
      };
    },
  });
  const kind: DeclaredKind = {
    ...usual,
    async remove(actor, id, ifEmpty) {
      const queues = ifEmpty ? (usual.present(id)?.queues ?? []) : [];
      await context.broker.refresh(queues);
      if (queues.some((channel) => hasMessages(context, channel)))
        throw new BrokerError('precondition', 'Delayed messages are waiting for the exchange.');
      await usual.remove(actor, id, ifEmpty);
    },
  };
  return withOptionalTargets(context, kind);
}

export function queueKind(context: AdminContext, resources: ConnectorResources): DeclaredKind {
  const kind: DeclaredKind = collectionKind(resources, 'amqp-queue', {
    async conform(actor, id, definition) {
      // The declaration fails with the reason that a client would get.
      if (queueAt(context, id)?.exclusiveTo !== undefined) await kind.create(actor, definition);
      const wanted = definition as Declared<'queues'>;
      const byDefault =
        context.topology.vhosts.known(wanted.vhost)?.defaultQueueType ?? typeOfSetting(context.config);
      const table = withDefaultType(tableOf(wanted.arguments), byDefault, { ...wanted, exclusive: false });
      requireSame(kind.present(id)?.state ?? {}, stateOf(wanted, table));
    },
    present({ id }, { state, links, queues }) {
      const [vhost = ''] = partsOfId(id);
      const queue = queueAt(context, id) as Queue;
      const target = deadLetterTargetOf({ effective: queue.arguments });
      return {
        state: stateOf(state, queue.arguments),
        // A policy may name a dead-letter exchange that does not exist, which is not this declaration's mistake.
        links: target ? [namedLink('dead-letter', vhost, target)] : existingLinks(context, links),
        queues: queue.type === 'stream' ? [delayQueueOf(queue.channel)] : queues,
        isTemporary: isTemporary(queue),
      };
    },
  });
  return withOptionalTargets(context, kind);
}

export function bindingKind(context: AdminContext, resources: ConnectorResources): DeclaredKind {
  return collectionKind(resources, 'amqp-binding', {
    // Its id has all of its fields.
    conform: async () => undefined,
    present: (_resource, { state, links }) => ({
      state: canonicalState(state),
      isTemporary: links.some((link) => isTemporary(endOf(context, link))),
    }),
  });
}

/** Returns whether the exchange is a built-in one, which no file owns. Throws if the declaration differs from it. */
export function requireAsBuiltIn(
  { topology }: AdminContext,
  { place, definition }: { readonly place: string; readonly definition: Declared<'exchanges'> },
): boolean {
  const { vhost, name } = definition;
  if (!name.startsWith('amq.')) return false;
  const builtIn = (topology.vhosts.known(vhost) ?? new Vhost(vhost)).exchanges.get(name);
  if (builtIn === undefined) return false;
  const actual = stateOf({ ...builtIn, vhost }, builtIn.arguments);
  const fields = differingFields(actual, stateOf(definition, tableOf(definition.arguments)));
  if (fields.length > 0)
    throw invalidArgument(
      `${place}: the exchange is built in, with another value of ${fields.join(', ')}. Leave it out`,
    );
  return true;
}

export function existingLinks(
  context: AdminContext,
  links: readonly ResourceLink[],
): readonly ResourceLink[] {
  return links.filter((link) => endOf(context, link) !== undefined);
}

/** The queue in which the messages of a virtual host's delayed exchanges wait. */
export function delayChannelOf({ topology }: AdminContext, vhost: string): ChannelName {
  return `${PREFIX}${topology.mapping.vhostSegment(vhost)}${DELAYS_SUFFIX}` as ChannelName;
}

export function hasMessages({ broker }: AdminContext, channel: ChannelName): boolean {
  const { ready = 0, delayed = 0, inFlight = 0 } = broker.queueStats(channel) ?? {};
  return ready + delayed + inFlight > 0;
}

/** A declaration with `mayLackTarget` is not refused for a missing dead-letter or alternate exchange. */
function withOptionalTargets(context: AdminContext, kind: DeclaredKind): DeclaredKind {
  return {
    ...kind,
    during({ wanted }) {
      const lenient = new Set(
        wanted.filter((one) => one['mayLackTarget'] === true).map((one) => kind.idOf(one)),
      );
      return {
        ...kind,
        present(id) {
          const present = kind.present(id);
          return present && lenient.has(id)
            ? { ...present, links: existingLinks(context, present.links) }
            : present;
        },
      };
    },
  };
}

function namedLink(
  relation: ResourceLink['relation'],
  vhost: string,
  { kind, name }: { readonly kind: string; readonly name: string },
): ResourceLink {
  return { relation, kind, id: resourceKey(vhost, name), missingName: inVhost(name, vhost) };
}

function queueAt({ topology }: AdminContext, id: string): Queue | undefined {
  const [vhost = '', name = ''] = partsOfId(id);
  return topology.vhosts.known(vhost)?.queues.get(name);
}

function exchangeAt({ topology }: AdminContext, id: string): Exchange | undefined {
  const [vhost = '', name = ''] = partsOfId(id);
  return topology.vhosts.known(vhost)?.exchanges.get(name);
}

function endOf(context: AdminContext, { kind, id }: ResourceLink): Queue | Exchange | undefined {
  return kind === 'amqp-queue' ? queueAt(context, id) : exchangeAt(context, id);
}

function isTemporary(end: Queue | Exchange | undefined): boolean {
  if (end === undefined) return false;
  return end.autoDelete || !end.durable || ('effective' in end && end.effective.has('x-expires'));
}

/** JSON has one type of number, and a queue without a type is classic. */
function stateOf(
  { name, vhost, type, durable, autoDelete, internal }: Definition,
  table: FieldTable,
): Definition {
  const args = { ...(tableToJson(table) as Table) };
  if (args['x-queue-type'] === 'classic') delete args['x-queue-type'];
  return canonicalState({ name, vhost, type, durable, autoDelete, internal, arguments: args });
}

function requireSame(actual: Definition, wanted: Definition): void {
  const fields = differingFields(actual, wanted);
  if (fields.length > 0) throw new FixedFields(fields);
}

function differingFields(actual: Definition, wanted: Definition): readonly string[] {
  const differing = (a: Definition, b: Definition): readonly string[] =>
    Object.keys({ ...a, ...b }).filter((key) => !isDeepStrictEqual(a[key], b[key]));
  return differing(actual, wanted).flatMap((field) =>
    field === 'arguments'
      ? differing(actual[field] as Table, wanted[field] as Table).map((key) => `${field}.${key}`)
      : field,
  );
}
