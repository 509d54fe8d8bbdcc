import { expiryTime } from '../../../base/expiry.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import type { PeekedMessage, PeekOptions } from '../../queue-types.ts';
import type { Channels } from '../channels.ts';
import { setAsideWaiting } from '../dead-letter/damaged-bodies.ts';
import { MessageOut } from '../dispatch/delivery.ts';
import type { Bodies } from '../state/bodies.ts';
import { readyInOrder } from '../state/priority-levels.ts';
import type { Queue } from '../state/queue.ts';
import { slotsBySequence, slotsOf } from '../state/slot-list.ts';
import { readOrDamage } from '../state/stored-bytes.ts';

/** Most messages that one peek returns. */
const PEEK_MAX = 10_000;
const UNREAD = new Uint8Array(1);

interface Parts {
  readonly core: CoreContext;
  readonly channels: Channels;
  readonly bodies: Bodies;
}

/** See `Broker.peek`. */
export async function peek(
  parts: Parts,
  name: ChannelName,
  max: number,
  options: PeekOptions,
): Promise<readonly PeekedMessage[]> {
  const { core, bodies } = parts;
  const { table } = core.queues;
  const now = expiryTime(core.clock);
  const slots: number[] = [];
  let bytesLeft = options.maxBytes ?? Infinity;
  for (const slot of slotsIn(parts, name, options.state)) {
    if (slots.length >= Math.min(max, PEEK_MAX) || bytesLeft <= 0) break;
    const expiresAt = table.extras.get(slot)?.expiresAt ?? 0;
    if (expiresAt !== 0 && expiresAt <= now) continue;
    slots.push(slot);
    bytesLeft -= table.length(slot);
  }
  // Capture everything before the first await, since the messages may change state meanwhile.
  const { translators } = core;
  const found = slots.map((slot) => {
    const queue = core.queues.byId.get(table.queue(slot)) as Queue;
    const body = bodies.peek(slot);
    const source = { payload: body ?? UNREAD, translators, leaseEndsAt: undefined };
    const out = new MessageOut(queue, slot, table, source);
    return {
      out,
      slot,
      position: body === undefined ? table.position(slot) : -1,
      length: table.length(slot),
    };
  });
  const isReady = (options.state ?? 'ready') === 'ready';
  const damaged = new Set<MessageOut>();
  for (const { out, slot, position, length } of found) {
    if (position < 0) continue;
    const body = await readOrDamage(core, position, length);
    if (body instanceof DamagedBytes) {
      if (isReady) setAsideWaiting(core, slot, position, body);
      damaged.add(out);
    } else out.fill(body);
  }
  // The next ready messages take the places of the damaged ones.
  if (isReady && damaged.size > 0) return peek(parts, name, max, options);
  return found.map(({ out }) => out).filter((out) => !damaged.has(out));
}

/** The slots of a queue or of one message group that are in a state. Ready ones come by group and falling priority. */
function* slotsIn(
  { core, channels }: Parts,
  name: ChannelName,
  state: PeekOptions['state'] = 'ready',
): Generator<number> {
  const { groupedQueue, only } = channels.forConsumer(name, false);
  const { table, byName } = core.queues;
  const one = only === undefined ? undefined : byName.get(only);
  if (only !== undefined && one === undefined) return;
  if (state === 'ready') {
    const members = one === undefined ? [...groupedQueue.members] : [one];
    if (groupedQueue.keyed !== undefined)
      yield* slotsBySequence(
        table,
        members.flatMap(({ lists }) => lists),
      );
    else for (const member of members) yield* readyInOrder(member);
    return;
  }
  const slots = state === 'delayed' ? slotsOf(table, groupedQueue.delayed) : groupedQueue.inFlight.values();
  for (const slot of slots) if (one === undefined || table.queue(slot) === one.id) yield slot;
}
