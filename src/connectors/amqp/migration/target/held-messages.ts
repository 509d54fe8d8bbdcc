import { inSlices } from '../../../../base/slices.ts';
import { ownBrokerOf } from '../../../../core/access/own-authority.ts';
import type { BrokerView } from '../../../../core/broker-api.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import type { Api } from '../../management/api.ts';
import { entriesOf, readText } from '../../management/definitions/entries.ts';
import { integerOf } from '../../mapping/queue-arguments.ts';
import { sameValue } from '../../topology/headers-match.ts';
import { resourceKey } from '../../topology/records.ts';
import type { Queue } from '../../model/types.ts';
import { EMPTY_TABLE, type FieldTable } from '../../wire/field-table.ts';
import { labelOf, type Endangered } from '../steps.ts';

/** Policy keys that drop messages, and keys that save messages from a limit. */
const LIMITS = ['max-length', 'max-length-bytes', 'message-ttl', 'expires', 'delivery-limit', 'max-age'];
const SAFEGUARDS = ['overflow', 'dead-letter-exchange', 'dead-letter-routing-key', 'dead-letter-strategy'];

export function countMessages(broker: BrokerView, { type, channel }: Queue): number {
  if (type === 'stream') return broker.logStats(channel)?.events ?? 0;
  const stats = broker.queueStats(channel);
  return stats === undefined ? 0 : stats.ready + stats.delayed + stats.inFlight;
}

/** Finds the queues of `file` that exist here, and any queue whose messages the import could drop. `after` is the broker as the import would leave it. */
export async function reviewHeldMessages(
  before: Api,
  after: Api,
  file: Table,
): Promise<{ readonly existing: readonly string[]; readonly endangered: readonly Endangered[] }> {
  const broker = ownBrokerOf(before.context);
  const moving = new Set(
    entriesOf(file, 'queues').map((one) => resourceKey(readText(one, 'vhost'), readText(one, 'name'))),
  );
  const existing: string[] = [];
  const endangered: Endangered[] = [];
  for (const { name: vhost, queues } of after.context.topology.vhosts.all) {
    await broker.refresh(Array.from(queues.values(), ({ channel }) => channel));
    await inSlices([...queues.values()], (queue) => {
      const { name } = queue;
      // Another protocol may have filled the channel of a queue that is not declared yet.
      const own = before.context.topology.vhosts.known(vhost)?.queues.get(name);
      const count = countMessages(broker, queue);
      const holding = `${labelOf({ vhost, name })} holds ${count} ${count === 1 ? 'message' : 'messages'}`;
      if (moving.has(resourceKey(vhost, name)) && (own !== undefined || count > 0)) existing.push(holding);
      const keys = count === 0 ? [] : riskyChanges(own?.effective ?? EMPTY_TABLE, queue.effective);
      if (keys.length > 0)
        endangered.push({ vhost, name, reason: `${holding} in Polymq. ${describeRisk(queue, keys)}` });
    });
  }
  return { existing, endangered };
}

function riskyChanges(before: FieldTable, after: FieldTable): readonly string[] {
  return [
    ...LIMITS.filter((key) => isOnlyIn(after, before, `x-${key}`)),
    ...SAFEGUARDS.filter((key) => isOnlyIn(before, after, `x-${key}`)),
  ];
}

/** A negative number means no limit, so it counts as absent. */
function isOnlyIn(table: FieldTable, other: FieldTable, key: string): boolean {
  const value = table.get(key);
  const otherValue = other.get(key);
  if (value === undefined || (integerOf(value) ?? 0) < 0) return false;
  return otherValue === undefined || !sameValue(value, otherValue);
}

function describeRisk({ policies: { user, operator } }: Queue, keys: readonly string[]): string {
  const names = [user && `policy '${user}'`, operator && `operator policy '${operator}'`].filter(Boolean);
  const under = names.length > 0 ? ` (under ${names.join(' and ')})` : '';
  return `The migration would change its ${keys.join(' and ')}${under}, which can drop messages. Empty the queue, exclude it from RabbitMQ's policies, or first set this with a policy in Polymq`;
}
