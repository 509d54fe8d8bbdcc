import { inSlices } from '../../../base/slices.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { MessageView } from '../../message-codec.ts';
import type { ProtocolView } from '../../ports/observer.ts';
import type { InspectedGroup, InspectedGroups } from '../../waiting-types.ts';
import { messageIn } from '../reports/reporting.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { readOrDamage } from '../state/stored-bytes.ts';
import { DamagedBytes } from '../../ports/journal.ts';

const GROUPS_MAX = 100;
/** A larger state is not read, because the console asks every few seconds. */
const STATE_BYTES_MAX = 4096;

/** The message groups that have messages, a lock or a state: first the locked ones, then those with the most ready messages. */
export async function inspectGroups(core: CoreContext, queue: GroupedQueue): Promise<InspectedGroups> {
  const { byName, groupStates } = core.queues;
  let kept: InspectedGroup[] = [];
  let total = 0;
  const trim = (): InspectedGroup[] => (kept = kept.sort(byInterest).slice(0, GROUPS_MAX));
  const add = (group: InspectedGroup): void => {
    total++;
    if (kept.push(group) === 2 * GROUPS_MAX) trim();
  };
  await inSlices(
    queue.members,
    ({ name: channel, isGroup, ready, inFlight, delayedCount: delayed, lock }) => {
      if (isGroup) add({ channel, ready, inFlight, delayed, ...lock?.holder, lockedUntil: lock?.endsAt });
    },
  );
  await inSlices(groupStates.of(queue).keys(), (channel) => {
    if (!byName.has(channel)) add({ channel, ready: 0, inFlight: 0, delayed: 0 });
  });
  const listed = [];
  for (const group of trim()) listed.push({ ...group, state: await readState(core, queue, group.channel) });
  return { listed, total };
}

/** A group that has a name of its own, as clients name it. */
export function groupIdOf(view: ProtocolView, { name, groupedQueue }: Queue): string {
  const suffix = name.slice(groupedQueue.base.name.length);
  const separator = groupedQueue.settings.subChannelMarks.find((one) => suffix.startsWith(one)) ?? '';
  const encoded = suffix.slice(separator.length);
  return view.groupIdOf?.(encoded) ?? encoded;
}

function byInterest(a: InspectedGroup, b: InspectedGroup): number {
  const byLock = Number(a.lockedUntil === undefined) - Number(b.lockedUntil === undefined);
  return byLock || b.ready - a.ready || (a.channel < b.channel ? -1 : 1);
}

async function readState(
  core: CoreContext,
  queue: GroupedQueue,
  group: ChannelName,
): Promise<InspectedGroup['state']> {
  const { groupStates, table } = core.queues;
  const slot = groupStates.of(queue).get(group);
  if (slot === undefined) return undefined;
  const setAt = table.enqueuedAt(slot);
  if (table.length(slot) > STATE_BYTES_MAX) return { setAt };
  let message = messageIn(core, slot);
  if (message === undefined) {
    const bytes = await readOrDamage(core, table.position(slot), table.length(slot));
    if (bytes instanceof DamagedBytes) return { setAt };
    message = new MessageView(bytes, core.translators);
  }
  return { setAt, base64: Buffer.from(message.body).toString('base64') };
}
