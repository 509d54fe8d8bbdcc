import { percentEncode } from '../../../base/percent.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Change, RegistryEntry, RegistryView } from '../../../core/registry/types.ts';
import type { Identity } from '../model/clients.ts';
import {
  BINDING_KIND,
  EXCHANGE_KIND,
  QUEUE_KIND,
  VHOST_KIND,
  resourceKey,
  type QueueRecord,
} from './records.ts';
import { TRANSIENT, transientKind, MEMBERSHIP } from './sharing.ts';
import type { Vhost } from './vhost.ts';
import type { Broker } from '../../../core/broker-api.ts';

/** One change is one step of the event loop. */
const RECORDS_PER_CHANGE = 250;

export const TRANSIENT_QUEUES = transientKind(QUEUE_KIND);
export const TRANSIENT_VHOSTS = transientKind(VHOST_KIND);
/** Has an entry for each node that has had a consumer on a transient auto-delete queue. Its key is that of the queue, a slash and the node. */
export const CONSUMED = `${TRANSIENT}consumed`;
/** Has an entry for an auto-delete queue or exchange that was declared again while a node that used it was silent. */
export const REDECLARED = `${TRANSIENT}redeclared`;

/** The value of both kinds. */
export interface NodeRecord {
  readonly vhost: string;
  readonly name: string;
  readonly node: string;
}

export interface TransientVhost {
  readonly name: string;
  /** Who has turned on the firehose. */
  readonly tracedBy?: Identity | undefined;
}

export function vhostChange({ name, tracer }: Vhost): Change {
  const value: TransientVhost = { name, tracedBy: tracer?.enabledBy };
  return { do: 'put', kind: TRANSIENT_VHOSTS, key: percentEncode(name), value };
}

export function consumedKey(vhost: string, name: string, node = ''): string {
  return `${resourceKey(vhost, name)}/${node}`;
}

/** The records of the nodes that have had a consumer on a transient auto-delete queue. */
export function consumedRecords(
  registry: RegistryView,
  vhost: string,
  name: string,
): readonly RegistryEntry<NodeRecord>[] {
  return [...registry.scan<NodeRecord>(CONSUMED, '', consumedKey(vhost, name))];
}

/** Deletes all transient definitions, as a restart of a single node does. A later call finishes an interrupted one. */
export async function dropTransient(broker: Broker): Promise<void> {
  const removals = (kind: string): readonly Change[] =>
    broker.registry.list(kind).map(({ key }) => ({ do: 'remove', kind, key }));
  const channels = broker.registry
    .list<QueueRecord>(TRANSIENT_QUEUES)
    .map(({ value }) => value.channel as ChannelName)
    .filter((channel) => broker.resolve(channel) === channel);
  await changeInParts(broker, [
    ...[MEMBERSHIP.kind, CONSUMED, REDECLARED, transientKind(BINDING_KIND)].flatMap(removals),
    ...channels.map((channel): Change => ({ do: 'delete-queue', channel })),
    ...[TRANSIENT_QUEUES, transientKind(EXCHANGE_KIND), TRANSIENT_VHOSTS].flatMap(removals),
  ]);
}

export function* inParts<T>(items: readonly T[]): Iterable<readonly T[]> {
  for (let at = 0; at < items.length; at += RECORDS_PER_CHANGE)
    yield items.slice(at, at + RECORDS_PER_CHANGE);
}

export async function changeInParts(broker: Broker, changes: readonly Change[]): Promise<void> {
  for (const part of inParts(changes)) await broker.change(part);
}
