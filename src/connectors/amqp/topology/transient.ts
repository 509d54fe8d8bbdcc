import { percentEncode } from '../../../base/percent.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { Change } from '../../../core/registry/types.js';
import type { Identity } from '../model/clients.js';
import { isDurable, creationOf } from './channel-settings.js';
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
} from './records.js';
import { TRANSIENT, transientKind, MEMBERSHIP, type Sharing } from './sharing.js';
import type { Vhost } from './vhost.js';
import type { Broker } from '../../../core/broker-api.js';
import type { Vhosts } from './vhosts.js';

const RECORDS_PER_CHANGE = 250;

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

/** Writes the definitions that only this node knows. The caller must have locked the whole topology. */
export async function publishTransient(broker: Broker, vhosts: Vhosts, node: string): Promise<void> {
  const changes = vhosts.all.flatMap((vhost) => {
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
  await changeInParts(broker, changes);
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
    ...[MEMBERSHIP.kind, CONSUMED, transientKind(BINDING_KIND)].flatMap(removals),
    ...channels.map((channel): Change => ({ do: 'delete-queue', channel })),
    ...[TRANSIENT_QUEUES, transientKind(EXCHANGE_KIND), TRANSIENT_VHOSTS].flatMap(removals),
  ]);
}

/**
 * Creates the channels of transient queues that were declared before the cluster was finalized. They were lost with the controller's
 * former leader, but their clients may still be connected.
 */
export function restoreChannels(broker: Broker, vhosts: Vhosts, sharing: Sharing): Promise<void> {
  const changes = vhosts.all.flatMap(({ name, queues }) =>
    [...queues.values()]
      .filter(
        (one) =>
          !one.durable && one.exclusiveTo === undefined && broker.queueStats(one.channel) === undefined,
      )
      .flatMap((one) => creationOf(broker, name, one, { ...one, sharing })),
  );
  return changeInParts(broker, changes);
}

export function* inParts<T>(items: readonly T[]): Iterable<readonly T[]> {
  for (let at = 0; at < items.length; at += RECORDS_PER_CHANGE)
    yield items.slice(at, at + RECORDS_PER_CHANGE);
}

export async function changeInParts(broker: Broker, changes: readonly Change[]): Promise<void> {
  for (const part of inParts(changes)) await broker.change(part);
}
