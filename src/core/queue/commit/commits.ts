import type { Commit, CommitResult } from '../../commit-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { GroupLock } from '../../lock-types.ts';
import type { OutgoingMessage } from '../../message.ts';
import { MessageView } from '../../message-codec.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import { notLeader } from '../../ports/leadership.ts';
import type { SendResult } from '../../queue-types.ts';
import type { Enqueuer } from '../enqueue/enqueuer.ts';
import type { Executor } from '../enqueue/execution.ts';
import { requireLock } from '../state/held-lock.ts';
import type { Bodies } from '../state/bodies.ts';
import { setAsideWaiting } from '../dead-letter/damaged-bodies.ts';
import { readOrDamage } from '../state/stored-bytes.ts';
import type { Effects } from '../state/effects.ts';
import type { DedupEntry } from '../state/grouped-queue.ts';
import { CommitEntry } from './commit-entry.ts';
import { CommitPlanner, type CommitPlan, type PlannerParts } from './commit-plan.ts';

interface Parts extends PlannerParts {
  readonly enqueuer: Enqueuer;
  readonly executor: Executor;
  readonly bodies: Bodies;
  readonly effects: Effects;
  readonly serveDirty: () => void;
}

/**
 * Carries out commits. Like a settlement, a commit takes effect in memory at once, and its entry is written again until it is durable.
 * Its sends are enqueued only then. See docs/adr/0053.
 */
export class Commits {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  readonly #planner: CommitPlanner;
  /** Commits whose entries are not durable yet. */
  #pending = 0;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
    this.#planner = new CommitPlanner(core, parts);
  }

  /** Usually the entry is appended before the first `await`. */
  async commit(commit: Commit): Promise<CommitResult> {
    const { sends = [] } = commit;
    const awaited = new Set<DedupEntry>();
    for (;;) {
      const plan = this.#plan(commit);
      const obstacle =
        this.#earlyDeliveryIn(plan) ??
        this.#parts.admission.deletionToAwait(plan.admitted.form, sends) ??
        this.#pendingOriginalsOf(sends, awaited);
      if (obstacle === undefined) return this.#carryOut(plan, commit);
      await obstacle;
      if (!this.#core.leadership.held) throw notLeader();
    }
  }

  #plan(commit: Commit): CommitPlan {
    try {
      return this.#planner.plan(commit);
    } catch (caught) {
      this.#core.calls.failed(commit.call, caught);
      throw caught;
    }
  }

  /** See `GroupLocks.stateOf`. It answers only with a state that is durable. */
  async stateOf(lock: GroupLock): Promise<Uint8Array | undefined> {
    const { queues, pipeline } = this.#core;
    const { group } = requireLock(queues, lock);
    const slot = queues.groupStates.of(group.groupedQueue).get(group.name);
    const [state] = await Promise.all([
      slot === undefined ? undefined : this.#readState(slot, lock),
      this.#pending > 0 &&
        new Promise<void>((commit, lose) => pipeline.whenDurable({ position: -1, commit, lose })),
    ]);
    return state;
  }

  /** Removes the states of all groups. */
  clearStates(): void {
    const { groupStates } = this.#core.queues;
    for (const groupedQueue of groupStates.queues()) {
      for (const group of groupStates.of(groupedQueue).keys())
        this.#parts.effects.removeState(groupedQueue, group);
      groupStates.clear(groupedQueue);
    }
  }

  async #readState(slot: number, { group }: GroupLock): Promise<Uint8Array> {
    const { table } = this.#core.queues;
    const position = table.position(slot);
    const content =
      this.#parts.bodies.peek(slot) ?? (await readOrDamage(this.#core, position, table.length(slot)));
    // Copied, because the journal may reuse its memory.
    if (!(content instanceof DamagedBytes))
      return Buffer.from(new MessageView(content, this.#core.translators).body);
    setAsideWaiting(this.#core, slot, position, content);
    throw new BrokerError(
      'internal',
      `The state of message group '${group}' was damaged, and has been removed`,
    );
  }

  /** Resolves when a message that is not durable, or that a pending send acknowledges, can be settled. */
  #earlyDeliveryIn({ settlements }: CommitPlan): Promise<void> | undefined {
    const { early } = this.#core.queues;
    const delivery =
      early.size === 0 ? undefined : settlements.map(({ slot }) => early.at(slot)).find(Boolean);
    return delivery && new Promise((resolve) => delivery.wait(resolve));
  }

  /**
   * If a send duplicates a message that is still being written, returns a promise for the end of that write. The duplicate
   * must not be dropped earlier, because the original's write may still fail while the rest of the commit stands.
   */
  #pendingOriginalsOf(
    sends: readonly OutgoingMessage[],
    awaited: Set<DedupEntry>,
  ): Promise<void> | undefined {
    const { queues, clock, pipeline } = this.#core;
    const { channels } = this.#parts;
    const before = awaited.size;
    for (const { channel, dedupId } of sends) {
      if (dedupId === undefined) continue;
      const queue =
        channels.find(channel)?.groupedQueue ?? queues.directory.groupedQueueOf(channels.resolve(channel));
      const original = queue && queues.dedupIds.recall(queue, dedupId, clock.now());
      if (original !== undefined && (queues.byName.get(original.channel)?.arriving ?? 0) > 0)
        awaited.add(original);
    }
    if (awaited.size === before) return undefined;
    return new Promise((resolve) =>
      pipeline.afterPending({ position: -1, commit: resolve, lose: () => resolve() }),
    );
  }

  async #carryOut(plan: CommitPlan, { sends = [], call }: Commit): Promise<CommitResult> {
    const { enqueuer, executor } = this.#parts;
    const outcomes = enqueuer.admitAll(sends, plan.admitted);
    const source = new CommitEntry(this.#core, plan, () => this.#pending--);
    const execution = executor.begin(plan.admitted, { outcomes, source, storedBytes: 0 });
    enqueuer.storeAll(sends, execution, this.#core.clock.now());
    // Copied now, because the outcome of a message changes if its queue is deleted before it arrives.
    const sent = [...outcomes] as SendResult[];
    execution.finish(call, { sent });
    this.#pending++;
    const done = execution.wait();
    const moved = this.#moveDeadLetters(plan);
    this.#parts.serveDirty();
    await Promise.all([done, moved]);
    return { sent };
  }

  /**
   * Moves the messages that the commit has dead-lettered. Never rejects: the entry has already made them held dead letters,
   * which a restart would move too, so a failure here does not fail the commit.
   */
  async #moveDeadLetters({ settlements }: CommitPlan): Promise<void> {
    const dead = settlements.flatMap(({ queue, slot, death }) =>
      death === undefined ? [] : [this.#parts.deadLetters.moveToDeadLetter(queue, slot, death)],
    );
    if (dead.length === 0) return;
    const reads = dead.filter((read) => read !== undefined);
    if (reads.length > 0) await Promise.allSettled(reads);
    await new Promise<void>((resolve) =>
      this.#core.pipeline.whenDurable({ position: -1, commit: resolve, lose: () => resolve() }),
    );
  }
}
