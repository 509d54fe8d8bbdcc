import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { isObject } from '../../../base/json.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import { parseAllowList } from '../../../transport/outgoing/allow-list.ts';
import type { Table } from '../../../input/schemas/read.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { resourceKey } from '../topology/records.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import { copyBindingOf, InvalidShovel, planOf, type ShovelPlan } from './plan.ts';
import { COPY_QUEUE_PREFIX } from '../config.ts';
import { SHOVEL_KIND, type CopyBinding, type ShovelRecord } from '../model/shovels.ts';
import { HIDDEN, mapUris, withoutPasswords } from './uri.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import type { AdminContext } from './running.ts';
import { requireAllowedAtHost } from './owner.ts';
import type { Origin } from '../../../core/access/resource.ts';

type NewShovel = Omit<ShovelRecord, 'value' | 'copyQueue' | 'replacedQueue' | 'formerBindings'> & {
  readonly value: unknown;
  /** Where the request comes from. */
  readonly origin: Origin;
};

/** Creates or replaces a shovel. An unchanged one keeps running. The caller must be an administrator. Throws InvalidShovel. */
export function putShovel(
  context: ConnectionContext,
  { vhost, name, owner, origin, value: given }: NewShovel,
): Promise<void> {
  const { broker, ids } = context;
  const key = resourceKey(vhost, name);
  if (name === '' || Buffer.byteLength(name) > 255)
    throw new InvalidShovel('The name must have 1 to 255 bytes');
  return retryOnConflict(broker, async () => {
    const entry = broker.registry.get<ShovelRecord>(SHOVEL_KIND, key);
    const before = entry?.value;
    const value = (isObject(given) ? withStoredPasswords(given, before) : given) as Table;
    const plan = planOf(value);
    checkEndpoints(context, plan, owner);
    if (owner !== undefined) requireAllowedAtHost(context.access, plan, owner, origin);
    if (before === undefined && broker.registry.count(SHOVEL_KIND) >= SHOVEL_LIMITS.shovels)
      throw new InvalidShovel(`There can be at most ${SHOVEL_LIMITS.shovels} shovels`);
    if (before?.owner === owner && isDeepStrictEqual(before?.value, value)) return;
    const kept =
      before !== undefined && hasSameBroker(planOf(before.value), plan) ? before.copyQueue : undefined;
    const copyQueue = plan.source.queue === undefined ? (kept ?? COPY_QUEUE_PREFIX + ids.uuid()) : undefined;
    const formerBindings = before && bindingsBefore(before, copyBindingOf(plan, copyQueue));
    const replacedQueue = copyQueue === before?.copyQueue ? before?.replacedQueue : undefined;
    const record: ShovelRecord = { vhost, name, value, owner, copyQueue, replacedQueue, formerBindings };
    await ownBrokerOf(context).change([
      { do: 'put', kind: SHOVEL_KIND, key, value: record, expected: entry?.version ?? 0 },
    ]);
    // Only a shovel that is running unbinds that queue, and deletes it if it is empty.
    if (before?.copyQueue !== undefined && before.copyQueue !== copyQueue)
      context.log.warn(
        'A shovel no longer reads the queue of its former source. If that queue remains, move its messages and delete it',
        { vhost, shovel: name, queue: before.copyQueue, expiringQueue: before.replacedQueue },
      );
  });
}

/** Resolves when the shovel has stopped. */
export async function removeShovel(
  { grants, shovels }: Pick<AdminContext, 'grants' | 'shovels'>,
  key: string,
): Promise<void> {
  await ownBrokerOf({ grants }).change([{ do: 'remove', kind: SHOVEL_KIND, key }]);
  await shovels.everywhere('settled', key);
}

export function shovelsOf(
  { broker }: Pick<ConnectionContext, 'broker'>,
  vhost: string,
): readonly ShovelRecord[] {
  return Array.from(
    broker.registry.scan<ShovelRecord>(SHOVEL_KIND, '', resourceKey(vhost, '')),
    ({ value }) => value,
  );
}

/** A definition that was read from an API can be written back. Only a URI that is otherwise unchanged keeps its password. */
function withStoredPasswords(value: Table, before: ShovelRecord | undefined): Table {
  return mapUris(value, (uri, key) => {
    if (!uri.includes(`:${HIDDEN}@`) && !uri.includes(`password=${HIDDEN}`)) return uri;
    const stored = [before?.value[key] ?? []].flat() as string[];
    const found = stored.find((one) => withoutPasswords(one) === uri);
    if (found !== undefined) return found;
    throw new InvalidShovel(`${key} has ${HIDDEN} in place of its password. Write the password there`);
  });
}

/** A host name is checked before each connection. So is the address in a declared shovel, which has no owner, and waits until its host is allowed. */
function checkEndpoints(
  { config, topology }: Pick<ConnectionContext, 'config' | 'topology'>,
  plan: ShovelPlan,
  owner: string | undefined,
): void {
  const allow = parseAllowList(config.shovelAllow);
  for (const { shown, vhost, remote } of [...plan.source.uris, ...plan.destination.uris]) {
    if (remote === undefined && topology.vhosts.known(vhost) === undefined)
      throw new InvalidShovel(`user "${nameOf(owner ?? '')}" may not connect to vhost "${vhost}"`);
    if (remote === undefined || owner === undefined) continue;
    if (isIP(remote.host) > 0 && allow?.allowsAddress(remote.host) !== true)
      throw new InvalidShovel(
        `The host of ${shown} is not allowed by CONNECTORS_AMQP_SHOVEL_ALLOW. For this broker, leave out the host: amqp:///vhost`,
      );
  }
}

/** Whether the queue in which one plan has collected its copies is within the reach of the other. */
function hasSameBroker({ source: one }: ShovelPlan, { source: other }: ShovelPlan): boolean {
  return one.uris.some(({ shown }) => other.uris.some((uri) => uri.shown === shown));
}

function bindingsBefore(
  before: ShovelRecord,
  next: CopyBinding | undefined,
): readonly CopyBinding[] | undefined {
  const former = [
    ...(before.formerBindings ?? []),
    copyBindingOf(planOf(before.value), before.copyQueue) ?? [],
  ]
    .flat()
    .filter((one) => !isDeepStrictEqual(one, next));
  return former.length === 0 ? undefined : former;
}
