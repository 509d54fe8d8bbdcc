import { inSlices } from '../../../base/slices.ts';
import type { CoreContext } from '../../core-context.ts';
import type { GroupList, GroupQuery, GroupSummary, KeySample, QueueGroups } from '../../group-types.ts';
import { MessageView } from '../../message-codec.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import type { ProtocolView } from '../../ports/observer.ts';
import { messageIn } from '../reports/reporting.ts';
import { readOrDamage } from '../state/stored-bytes.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import { readyInOrder } from '../state/priority-levels.ts';
import { sampleKeys } from './group-keys.ts';
import { groupIdOf } from './groups.ts';
import { EXAMINED_MAX, namesOf, QueueLeases } from './queue-leases.ts';

/** With up to this many leases and locks, the blocked groups are found through them, and not among all groups. */
const FEW_HOLDS = 1_000;
/** One list reads this much from the disk, for the ids of held messages. The console asks every few seconds. */
const ID_READ_BYTES_MAX = 1024 * 1024;

interface Candidate extends Pick<GroupSummary, 'id' | 'ready' | 'blocked'> {
  readonly group: Queue;
}

/** See `OpenBroker.groupsOf`. Groups are visited in slices, so a count may mix several moments. */
export class LiveQueueGroups implements QueueGroups {
  readonly #core: CoreContext;
  readonly #queue: GroupedQueue;
  readonly #sort: () => void;

  /** `sort` moves the messages of a queue with a `groupKey` into their groups, as its next dispatch would. */
  constructor(core: CoreContext, queue: GroupedQueue, sort: () => void) {
    this.#core = core;
    this.#queue = queue;
    this.#sort = sort;
  }

  get identity(): object {
    return this.#queue;
  }

  async countBlocked(): Promise<number> {
    const { inFlight, delayed, locks, members } = this.#queue;
    const holds = inFlight.size + (locks?.held.size ?? 0);
    if (holds + delayed.count === 0) return 0;
    this.#sort();
    let blocked = 0;
    await inSlices(delayed.count === 0 && holds <= FEW_HOLDS ? this.#heldGroups() : members, (group) => {
      blocked += blockedIn(group);
    });
    return blocked;
  }

  #heldGroups(): ReadonlySet<Queue> {
    const { inFlight, locks } = this.#queue;
    const groups = new Set(inFlight.sample(FEW_HOLDS).map((slot) => this.#core.queues.queueOf(slot)));
    for (const { group } of locks?.held ?? []) groups.add(group);
    return groups;
  }

  sampleKeys(keylessUpTo: number): KeySample {
    return sampleKeys(this.#core, this.#queue, keylessUpTo);
  }

  async list({ search, max }: GroupQuery): Promise<GroupList> {
    this.#sort();
    const { base, members, keyed, hasGroupKey } = this.#queue;
    const view = this.#core.events.viewOf(base.name);
    const byInterest = (a: Candidate, b: Candidate): number =>
      Number(b.id === search) - Number(a.id === search) ||
      b.blocked - a.blocked ||
      b.ready - a.ready ||
      (a.id < b.id ? -1 : 1);
    let kept: Candidate[] = [];
    let total = 0;
    const trim = (): Candidate[] => (kept = kept.sort(byInterest).slice(0, max));
    await inSlices(members, (group) => {
      if (!group.isGroup || group.key === null) return;
      const id = group.key ?? groupIdOf(view, group);
      if (!id.includes(search)) return;
      total++;
      if (kept.push({ group, id, ready: group.ready, blocked: blockedIn(group) }) === 2 * max) trim();
    });
    return {
      term: view.groupTerm,
      total,
      ungrouped: hasGroupKey ? (keyed?.byKey.get(null)?.ready ?? 0) : base.ready,
      unsorted: hasGroupKey ? base.ready : 0,
      groups: await this.#summarize(
        trim().filter(({ group }) => !group.deleted),
        view,
      ),
    };
  }

  async #summarize(listed: readonly Candidate[], view: ProtocolView): Promise<readonly GroupSummary[]> {
    const { table } = this.#core.queues;
    const leases = new QueueLeases(this.#core, this.#queue);
    const slots = this.#firstHeld(new Set(listed.map(({ group }) => group)), leases);
    const found = listed.map(({ group, id }) => {
      const slot = slots.get(group);
      const summary = this.#summaryOf(group, id, slot, leases);
      return { summary, slot, sequence: slot === undefined ? 0 : table.sequence(slot) };
    });
    const summaries: GroupSummary[] = [];
    const budget = { bytes: ID_READ_BYTES_MAX };
    for (const { summary, slot, sequence } of found) {
      const { held } = summary;
      const messageId = slot === undefined ? undefined : await this.#readId({ slot, sequence }, view, budget);
      summaries.push({ ...summary, held: held && { ...held, messageId } });
    }
    return summaries;
  }

  /** For each of the groups, the slot of its first message that is in flight or waits for its redelivery. */
  #firstHeld(groups: ReadonlySet<Queue>, leases: QueueLeases): ReadonlyMap<Queue, number> {
    const { queues } = this.#core;
    const { table } = queues;
    const firsts = new Map<Queue, number>();
    const note = (slot: number): void => {
      const group = queues.queueOf(slot);
      const first = firsts.get(group);
      if (groups.has(group) && (first === undefined || table.sequence(slot) < table.sequence(first)))
        firsts.set(group, slot);
    };
    leases.slots.forEach(note);
    let left = [...groups].some(({ held }) => held > 0) ? EXAMINED_MAX : 0;
    for (let slot = this.#queue.delayed.head; slot >= 0 && left-- > 0; slot = table.next(slot))
      if (queues.wasOut(slot) && !queues.isParked(slot)) note(slot);
    return firsts;
  }

  #summaryOf(group: Queue, id: string, slot: number | undefined, leases: QueueLeases): GroupSummary {
    const { table } = this.#core.queues;
    const { ready, inFlight, picked, delayedCount: delayed, lock } = group;
    const firsts = [...group.lists.map(({ head }) => head), slot ?? -1].filter((one) => one >= 0);
    return {
      id,
      ready,
      blocked: blockedIn(group),
      inFlight: inFlight + picked,
      delayed,
      oldestAgeMs: Math.max(0, ...firsts.map((one) => this.#core.clock.now() - table.enqueuedAt(one))),
      held: slot === undefined ? undefined : this.#heldAt(slot, leases),
      lock: lock && { ...namesOf(lock.holder), until: lock.endsAt },
    };
  }

  #heldAt(slot: number, leases: QueueLeases): GroupSummary['held'] {
    const { table, deadlines, heldDeadLetters } = this.#core.queues;
    const common = { messageId: undefined, deliveries: table.count(slot) };
    if (table.state(slot) === State.inFlight) {
      const wait = leases.waitOf(slot);
      return { ...common, ...namesOf(wait), state: 'in-flight', since: wait.since, until: wait.until };
    }
    // A dead letter that waits for its target has no time at which it returns.
    const isDeadLetter = heldDeadLetters.of(this.#queue)?.bySlot.has(slot) === true;
    return {
      ...common,
      state: 'delayed',
      since: undefined,
      until: isDeadLetter ? undefined : deadlines.of(slot),
    };
  }

  /** Undefined if the message has left its slot meanwhile, or cannot be read within the budget. */
  async #readId(
    { slot, sequence }: { readonly slot: number; readonly sequence: number },
    view: ProtocolView,
    budget: { bytes: number },
  ): Promise<string | undefined> {
    const { queues, translators } = this.#core;
    const { table } = queues;
    const isThere = table.state(slot) !== State.free && table.sequence(slot) === sequence;
    if (!isThere || queues.byId.get(table.queue(slot))?.groupedQueue !== this.#queue) return undefined;
    const message = messageIn(this.#core, slot);
    if (message !== undefined) return view.idOf(message);
    if (table.length(slot) > budget.bytes) return undefined;
    budget.bytes -= table.length(slot);
    const bytes = await readOrDamage(this.#core, table.position(slot), table.length(slot));
    return bytes instanceof DamagedBytes ? undefined : view.idOf(new MessageView(bytes, translators));
  }
}

/** The ready messages that wait for an earlier message of their ordered group, or for the holder of its lock. */
function blockedIn(group: Queue): number {
  if (group.lock !== undefined) return group.ready;
  if (!group.isGroup || group.inFlight + group.held === 0 || !group.isOrdered) return 0;
  if (!group.eligible) return group.ready;
  // A FIFO group delivers a returned message again although later ones are in flight.
  const { table } = group.groupedQueue;
  let free = 0;
  for (const slot of readyInOrder(group)) {
    if (table.sequence(slot) > (group.leased?.[0] ?? 0)) break;
    free++;
  }
  return group.ready - free;
}
