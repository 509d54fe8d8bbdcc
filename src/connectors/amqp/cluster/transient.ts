import { percentEncode } from '../../../base/percent.js';
import { ownBrokerOf } from '../../../core/access/own-authority.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { Change } from '../../../core/registry/types.js';
import type { Identity } from '../access/access-policy.js';
import type { ConnectionContext } from '../connection/context.js';
import { isDurable, creationOf } from '../topology/channel-settings.js';
import {
  BINDING_KIND,
  EXCHANGE_KIND,
  QUEUE_KIND,
  VHOST_KIND,
  bindingChange,
  exchangeChange,
  queueChange,
  resourceKey,
  type QueueRecord,
} from '../topology/records.js';
import { TRANSIENT, transientKind } from '../topology/sharing.js';
import type { Vhost } from '../topology/vhost.js';
import { CLUSTER_LIMITS } from './limits.js';
import { ROSTER } from './nodes.js';

export const TRANSIENT_QUEUES = transientKind(QUEUE_KIND);
export const TRANSIENT_VHOSTS = transientKind(VHOST_KIND);
/** Has an entry for each node that has had a consumer on a transient auto-delete queue. Its key is that of the queue, a slash and the node. */
export const CONSUMED = `${TRANSIENT}consumed`;

export interface ConsumedRecord {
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

export function consumedChange(value: ConsumedRecord): Change {
  return { do: 'put', kind: CONSUMED, key: consumedKey(value.vhost, value.name, value.node), value };
}

/** Writes the definitions that only this node knows. The caller holds `WHOLE_TOPOLOGY`. */
export async function publishTransient(context: ConnectionContext, node: string): Promise<void> {
  const changes = context.topology.vhosts.all.flatMap((vhost) => {
    const exchanges = [...vhost.exchanges.values()];
    const queues = [...vhost.queues.values()];
    const bindings = exchanges.flatMap(({ name }) => [...vhost.bindingsFrom(name)]);
    const definitions = [
      ...exchanges.filter(({ durable }) => !durable).map((one) => exchangeChange(vhost.name, one)),
      ...queues.filter((one) => !isDurable(one)).map((one) => queueChange(vhost.name, one, node)),
      ...bindings.filter(({ durable }) => !durable).map((one) => bindingChange(vhost.name, one)),
    ];
    return [
      vhostChange(vhost),
      ...definitions.map((change) => ({ ...change, kind: transientKind(change.kind) })),
      ...queues
        .filter((one) => !one.durable && one.autoDelete && one.consumers > 0)
        .map(({ name }) => consumedChange({ vhost: vhost.name, name, node })),
    ];
  });
  await changeInParts(context, changes);
}

/** Does what a restart does to transient definitions that live in memory. A later call finishes an interrupted one. */
export async function dropTransient(context: ConnectionContext): Promise<void> {
  const { broker } = context;
  const removals = (kind: string): readonly Change[] =>
    broker.registry.list(kind).map(({ key }) => ({ do: 'remove', kind, key }));
  const channels = broker.registry
    .list<QueueRecord>(TRANSIENT_QUEUES)
    .map(({ value }) => value.channel as ChannelName)
    .filter((channel) => broker.resolve(channel) === channel);
  await changeInParts(context, [
    ...[ROSTER.kind, CONSUMED, transientKind(BINDING_KIND)].flatMap(removals),
    ...channels.map((channel): Change => ({ do: 'delete-queue', channel })),
    ...[TRANSIENT_QUEUES, transientKind(EXCHANGE_KIND), TRANSIENT_VHOSTS].flatMap(removals),
  ]);
}

/** A transient queue from before the sharing had its channel in the memory of the controller's former leader. Its clients may still be connected. */
export function restoreChannels(context: ConnectionContext): Promise<void> {
  const { broker, cluster: sharing, topology } = context;
  const changes = topology.vhosts.all.flatMap(({ name, queues }) =>
    [...queues.values()]
      .filter(
        (one) =>
          !one.durable && one.exclusiveTo === undefined && broker.queueStats(one.channel) === undefined,
      )
      .flatMap((one) => creationOf(broker, name, one, { ...one, sharing })),
  );
  return changeInParts(context, changes);
}

export function* inParts<T>(items: readonly T[]): Iterable<readonly T[]> {
  const { recordsPerChange } = CLUSTER_LIMITS;
  for (let at = 0; at < items.length; at += recordsPerChange) yield items.slice(at, at + recordsPerChange);
}

export async function changeInParts(context: ConnectionContext, changes: readonly Change[]): Promise<void> {
  for (const part of inParts(changes)) await ownBrokerOf(context).change(part);
}
