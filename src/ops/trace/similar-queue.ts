import { closestName } from '../../input/files/suggest.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';

/** Most names that are compared with one queue's, and most similar queues that are asked for their consumers. */
const NAMES_MAX = 5000;
const CANDIDATES_MAX = 5;

/**
 * A queue that the client may read, that has a consumer, and whose name differs only by a typing mistake or by its namespace. A client
 * that creates its queue gets no error for a wrong name or region, so this is the only sign of one.
 */
export async function similarConsumedQueue(
  queue: ChannelName,
  client: Client,
): Promise<ChannelName | undefined> {
  const candidates = client.broker
    .queues(queue.slice(0, queue.indexOf('.') + 1))
    .filter((channel) => channel !== queue && client.may({ kind: 'queue', access: 'read', channel }))
    .slice(0, NAMES_MAX)
    .filter((channel) => areSimilar(queue, channel));
  for (const channel of candidates.slice(0, CANDIDATES_MAX)) {
    const inspection = await client.broker.inspect({ channel, withReceivers: true }).catch(() => undefined);
    if (inspection !== undefined && inspection.receivers.length > 0) return channel;
  }
  return undefined;
}

/** Compares only the parts that differ, because a long name is allowed more mistakes. */
function areSimilar(one: string, other: string): boolean {
  const partsOf = (name: string): string[] => name.replace(/\.@.*\//, '.').split('.');
  const [a, b] = [partsOf(one), partsOf(other)];
  while (a.length > 0 && a[0] === b[0]) for (const parts of [a, b]) parts.shift();
  while (a.length > 0 && a.at(-1) === b.at(-1)) for (const parts of [a, b]) parts.pop();
  return a.length + b.length === 0 || closestName(a.join('.'), [b.join('.')]) !== undefined;
}
