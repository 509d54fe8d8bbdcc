import { ByteWriter } from '../../../base/bytes.ts';
import type { ChannelName } from '../../channel-name.ts';
import { PARKED, type Commit, type CommittedSettlement } from '../../commit-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError, TooLarge } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import { encodeMessage } from '../../message-codec.ts';
import type { DeadLetterReason } from '../../queue-types.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import { heldUntil, isHeld } from '../state/held-dead-letters.ts';
import type { Admission } from '../enqueue/admission.ts';
import type { AdmittedBatch } from '../enqueue/admitted-batch.ts';
import { sizeOf } from '../enqueue/batch-size.ts';
import { FORMS, type Form } from '../enqueue/forms.ts';
import { requireLock } from '../state/held-lock.ts';
import { backoffMs } from '../settle/returns.ts';
import type { Settlements } from '../settle/settlements.ts';
import type { Channels } from '../channels.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import { SequenceIndex } from '../state/sequence-index.ts';
import { counts } from '../../lease-ends.ts';

export interface PlannedMessage {
  readonly queue: Queue;
  readonly slot: number;
  readonly sequence: number;
}

export interface PlannedSettlement extends PlannedMessage {
  readonly given: CommittedSettlement;
  /** The encoded replacement. */
  readonly content: Uint8Array | undefined;
  readonly death: 'rejected' | 'max-receives' | undefined;
  /** As in a requeue record. Unused for an acknowledgement. */
  readonly delayedTo: number;
  readonly uncounted: boolean;
}

/** A commit that has been checked. It is valid only in the tick in which it was made. */
export interface CommitPlan {
  readonly settlements: readonly PlannedSettlement[];
  /** The settlements of injected duplicates, which change nothing. */
  readonly duplicates: readonly CommittedSettlement[];
  readonly cancellations: readonly PlannedMessage[];
  /** The encoded states by group. Undefined removes one. */
  readonly states: ReadonlyMap<Queue, Uint8Array | undefined>;
  /** The admission of all the commit's content, including its sends. */
  readonly admitted: AdmittedBatch;
}

export interface PlannerParts {
  readonly channels: Channels;
  readonly admission: Admission;
  readonly settlements: Settlements;
  readonly deadLetters: DeadLetters;
}

/** Checks commits and decides their outcomes, without changing anything. */
export class CommitPlanner {
  readonly #core: CoreContext;
  readonly #parts: PlannerParts;

  constructor(core: CoreContext, parts: PlannerParts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Throws the errors of `Broker.commit`, except those of single sends. */
  plan(commit: Commit): CommitPlan {
    const admitted = this.#admit(commit);
    const settlements = new Map<number, PlannedSettlement>();
    const duplicates: CommittedSettlement[] = [];
    for (const given of commit.settlements ?? []) {
      const { token } = given;
      const slot = this.#parts.settlements.slotOf(token);
      const name = `message ${token.sequence} of '${token.channel}'`;
      if (settlements.has(slot)) throw new BrokerError('invalid-argument', `A commit settles ${name} twice`);
      if (slot >= 0) settlements.set(slot, this.#settlement(slot, given));
      else if (this.#core.faults?.settleDuplicate(token, PROBE) === true) duplicates.push(given);
      else throw new BrokerError('lease-lost', `The lease on ${name} has ended`);
    }
    const cancelled = new Set(commit.cancellations?.map((one) => this.#delayed(one.channel, one.sequence)));
    return {
      // In sequence order, so that dead letters reach their target in the order of their queue.
      settlements: [...settlements.values()].sort((a, b) => a.sequence - b.sequence),
      duplicates,
      cancellations: [...cancelled].map((slot) => this.#messageIn(slot)),
      states: this.#states(commit),
      admitted,
    };
  }

  /** A commit without content passes a resource alarm, as a settlement does. */
  #admit(commit: Commit): AdmittedBatch {
    const { settlements = [], sends = [], cancellations = [], states = [] } = commit;
    const { admission } = this.#parts;
    const { batchMax } = this.#core.limits;
    if (Math.max(settlements.length, cancellations.length, states.length) > batchMax)
      throw new TooLarge(`A commit may contain at most ${batchMax} changes of each kind`);
    // Group states name no source, so a quota refuses them only at twice its limit. A consumer may need to store a state in
    // order to go on.
    const stateTargets = states.flatMap(({ lock, bytes }) =>
      bytes === undefined ? [] : [{ channel: lock.group }],
    );
    const overQuota = admission.quotaRefusal(FORMS.commit, stateTargets);
    if (overQuota !== undefined) throw overQuota;
    const contents: OutgoingMessage[] = [...sends];
    for (const { token, replacement, outcome } of settlements)
      if (replacement !== undefined && outcome !== 'ack')
        contents.push({ ...replacement, channel: token.channel });
    for (const { lock, bytes } of states)
      if (bytes !== undefined) contents.push({ channel: lock.group, body: bytes });
    if (contents.length === 0) return admission.admitStored(FORMS.settlement);
    return admission.admit(formOfCommit(commit), sizeOf(contents), sends, settlements[0]?.token.channel);
  }

  #messageIn(slot: number): PlannedMessage {
    const { queues } = this.#core;
    return { queue: queues.queueOf(slot), slot, sequence: queues.table.sequence(slot) };
  }

  #settlement(slot: number, given: CommittedSettlement): PlannedSettlement {
    const { outcome, replacement } = given;
    const message = this.#messageIn(slot);
    const { queue, sequence } = message;
    const isLast = outcome !== 'ack' && this.#parts.deadLetters.overLimit(queue, slot);
    const uncounted = given.outcome === 'nack' && !counts(given, isLast);
    const isSpent = isLast && !uncounted;
    const death = outcome === 'reject' ? 'rejected' : isSpent ? 'max-receives' : undefined;
    const isReplaced = replacement !== undefined && outcome !== 'ack';
    return {
      ...message,
      given,
      content: isReplaced ? encoded(queue, { ...replacement, channel: queue.name }, sequence) : undefined,
      death,
      delayedTo: this.#delayEnd({ ...message, uncounted }, given, death),
      uncounted,
    };
  }

  #delayEnd(
    { queue, slot, uncounted }: PlannedMessage & Pick<PlannedSettlement, 'uncounted'>,
    given: CommittedSettlement,
    death: DeadLetterReason | undefined,
  ): number {
    const { queues, clock } = this.#core;
    if (death !== undefined) return heldUntil({ reason: death, at: clock.now() });
    if (given.outcome === 'park' || queues.isParked(slot)) return PARKED;
    const { backoff } = queue.groupedQueue.settings;
    const backsOff = backoff !== undefined && !uncounted;
    const delayMs =
      (given.outcome === 'nack' ? given.delayMs : undefined) ??
      (backsOff ? backoffMs(backoff, queues.table.receives(slot)) : 0);
    return delayMs > 0 ? clock.now() + delayMs : 0;
  }

  /** The slot of a message whose sender's delay has not ended. */
  #delayed(channel: ChannelName, sequence: number): number {
    const { queues } = this.#core;
    const { groupedQueue, only } = this.#parts.channels.forConsumer(channel, false);
    const slot = SequenceIndex.of(queues, groupedQueue).find(sequence);
    const isDelayed =
      slot >= 0 &&
      queues.table.state(slot) === State.delayed &&
      !queues.wasOut(slot) &&
      !isHeld(queues.table.extrasOf(slot).delayedTo);
    if (isDelayed && (only === undefined || only === queues.queueOf(slot).name)) return slot;
    throw new BrokerError('not-found', `'${channel}' has no delayed message with sequence ${sequence}`);
  }

  #states({ states = [] }: Commit): CommitPlan['states'] {
    const { queues, limits } = this.#core;
    const planned = new Map<Queue, Uint8Array | undefined>();
    for (const { lock, bytes } of states) {
      const { group } = requireLock(queues, lock);
      planned.set(group, bytes && encoded(group, { channel: group.name, body: bytes }, 0));
    }
    let added = 0;
    for (const [{ groupedQueue, name }, content] of planned)
      added += Number(content !== undefined) - Number(queues.groupStates.of(groupedQueue).has(name));
    if (added > 0 && queues.groupStates.count + added > limits.groupStatesMax)
      throw new BrokerError(
        'limit',
        `Too many message groups have a state (limit ${limits.groupStatesMax}). Remove the states that are no longer needed`,
      );
    return planned;
  }
}

function formOfCommit({ settlements = [] }: Commit): Form {
  return settlements.length > 0 ? FORMS.commit : FORMS['commit-of-sends'];
}

/** A settlement that tests whether a token belongs to an injected duplicate. Extending such a duplicate has no effect. */
const PROBE = { kind: 'extend', leaseMs: 0 } as const;

/** Room for the fields of a typical message besides its body. */
const HEAD_BYTES = 64;

function encoded({ groupedQueue }: Queue, message: OutgoingMessage, sequence: number): Uint8Array {
  const w = new ByteWriter(HEAD_BYTES + message.body.length);
  encodeMessage(w, message, groupedQueue.mintId, sequence);
  return w.buffer.subarray(0, w.length);
}
