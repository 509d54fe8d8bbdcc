import { Slice } from '../../../base/slices.ts';
import { countDrops, reportDrop } from '../reports/drops.ts';
import { afterJump } from '../../../base/clock.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage, Provenance } from '../../message.ts';
import { encodeMessage, MessageView } from '../../message-codec.ts';
import { setAsidePicked } from './damaged-bodies.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import { ByteWriter } from '../../../base/bytes.ts';
import type { Admission } from '../enqueue/admission.ts';
import type { Bodies } from '../state/bodies.ts';
import type { Channels } from '../channels.ts';
import type { Effects } from '../state/effects.ts';
import type { Queue } from '../state/queue.ts';
import { isPastTtl } from '../state/ages.ts';
import { HeldDeadLetterRetries } from './held-dead-letter-retries.ts';
import { DeadLetterRoutes, type DeadLetterLogs } from './dead-letter-routes.ts';
import type { PendingDeadLetters } from './pending-dead-letters.ts';
import type { Mover } from './mover.ts';
import type { DeadLetterCopy, Routing } from '../../dead-letter-types.ts';
import type { DeadLetterReason, DeadLetterTarget } from '../../queue-types.ts';
import {
  provenanceFrom,
  reportDropWithoutTarget,
  reportSendRefused,
  reportTtlEnded,
} from '../reports/departures.ts';
import { isReporting } from '../reports/reporting.ts';
import { RouteTargets } from './route-targets.ts';

/** Pause before retrying a dead letter that could not be moved. */
const RETRY_MS = 1000;
const UNSLICED_READS = 500;

/** Each removes a message from any state. `ttl` returns a promise if the body of the dead letter has to be read first. */
export interface Evictions {
  ttl(queue: Queue, slot: number): Promise<void> | undefined;
  length(queue: Queue, slot: number): void;
  retention(queue: Queue, slot: number): void;
}

/** Chooses the target of a dead letter and moves it there in one journal entry. */
export class DeadLetters {
  readonly #core: CoreContext;
  readonly #channels: Channels;
  readonly #effects: Effects;
  readonly #bodies: Bodies;
  readonly #mover: Mover;
  readonly #underWay: PendingDeadLetters;
  readonly #targets: RouteTargets;
  readonly #routes: DeadLetterRoutes;
  readonly #held: HeldDeadLetterRetries;
  /** The last pending body read of each queue. Later dead letters wait for it, to keep their order. */
  readonly #reads = new Map<Queue, Promise<Uint8Array>>();
  readonly #slice = new Slice();
  #areEvictionsTaken = false;

  constructor(
    core: CoreContext,
    parts: {
      admission: Admission;
      channels: Channels;
      effects: Effects;
      bodies: Bodies;
      mover: Mover;
      underWay: PendingDeadLetters;
    },
  ) {
    this.#core = core;
    this.#channels = parts.channels;
    this.#effects = parts.effects;
    this.#bodies = parts.bodies;
    this.#mover = parts.mover;
    this.#underWay = parts.underWay;
    this.#targets = new RouteTargets(core, parts.channels, () => this.#routes.logs);
    this.#routes = new DeadLetterRoutes(core, { ...parts, targets: this.#targets }, ({ queue, slot }) =>
      this.#keep(queue, slot),
    );
    this.#held = new HeldDeadLetterRetries(core, {
      ...parts,
      routes: this.#routes,
      release: (queue, letter, body) => {
        const { slot, reason } = letter;
        const target = this.#targetOf(queue, slot, reason);
        if (target === undefined) this.#dropWithoutTarget(queue, slot, reason);
        else if ('channel' in target) void this.#send(queue, slot, target.channel, reason);
        else return this.#routes.release(queue, letter, { route: target.route, body });
        return 'left';
      },
    });
  }

  /** After recovery: dead letters that were waiting for their target are retried. */
  resume(): void {
    this.#held.resume();
  }

  /** Enables dead-lettering to logs. */
  set logs(logs: DeadLetterLogs) {
    this.#routes.logs = logs;
  }

  /** Returns the means to remove a message for its age or its queue's length. `QueueLimits` takes them, and nothing else can. */
  takeEvictions(): Evictions {
    if (this.#areEvictionsTaken) throw new BrokerError('internal', 'Only QueueLimits may evict messages');
    this.#areEvictionsTaken = true;
    return {
      ttl: (queue, slot) => {
        queue.groupedQueue.expired++;
        return this.#deadLetter(queue, slot, 'expired');
      },
      length: (queue, slot) => void this.#deadLetter(queue, slot, 'overflow'),
      retention: (queue, slot) => {
        queue.groupedQueue.expired++;
        reportDrop(this.#core, { queue, slot }, 'retention', () => ({
          reason: `it is older than the retention period of ${queue.groupedQueue.settings.retentionMs / 1000} s`,
        }));
        this.#drop(queue, slot);
      },
    };
  }

  /** Whether the message has reached its delivery limit. A queue's limit is suspended while the target that it needs is missing or being deleted. */
  overLimit(queue: Queue, slot: number): boolean {
    const { table } = this.#core.queues;
    const own = table.extras.size > 0 ? (table.extras.get(slot)?.maxReceiveCount ?? 0) : 0;
    const limit = own > 0 ? own : (queue.groupedQueue.settings.deadLetter?.maxReceiveCount ?? 0);
    if (limit <= 0 || table.receives(slot) < limit) return false;
    const needed = own > 0 ? undefined : neededTarget(queue);
    return needed === undefined || (this.#channels.exists(needed) && !this.#channels.isBeingDeleted(needed));
  }

  /** Whether a message that has reached its delivery limit stays in this queue until its next dispatch. */
  waitsForDispatch(queue: Queue): boolean {
    return this.#core.limits.redriveWaitsForDispatch && neededTarget(queue) !== undefined;
  }

  /** Whether a ready message must be dead-lettered instead of being dispatched. */
  isDueAtDispatch(queue: Queue, slot: number): boolean {
    return (queue.deadLettersInOrder || neededTarget(queue) !== undefined) && this.overLimit(queue, slot);
  }

  /**
   * Dead-letters a message from any state, or drops it if there is no target. Returns a promise if its body
   * has to be read first.
   */
  moveToDeadLetter(
    queue: Queue,
    slot: number,
    reason: 'rejected' | 'max-receives',
  ): Promise<void> | undefined {
    return this.#deadLetter(queue, slot, reason);
  }

  #deadLetter(queue: Queue, slot: number, reason: DeadLetterReason): Promise<void> | undefined {
    const { groupedQueue } = queue;
    const target = this.#targetOf(queue, slot, reason);
    if (target === undefined) {
      this.#dropWithoutTarget(queue, slot, reason);
      return undefined;
    }
    if (reason === 'expired' && isReporting(this.#core)) reportTtlEnded(this.#core, { queue, slot });
    groupedQueue.deadLettered++;
    const leaving =
      'route' in target && groupedQueue.settings.deadLetter?.atLeastOnce === true
        ? this.#held.hold(queue, slot, { reason, at: this.#core.clock.now() })
        : this.#sendTo(target, queue, slot, reason);
    if (leaving !== undefined) this.#underWay.leavesAfter(leaving);
    return leaving;
  }

  #sendTo(
    target: DeadLetterTarget,
    queue: Queue,
    slot: number,
    reason: DeadLetterReason,
  ): Promise<void> | undefined {
    return 'channel' in target
      ? this.#send(queue, slot, target.channel, reason)
      : this.#sendBy(target.route, queue, slot, reason);
  }

  #sendBy(route: string, queue: Queue, slot: number, reason: DeadLetterReason): Promise<void> | undefined {
    this.#core.queues.pick(queue, slot);
    // Read in order within each group. The groups that `groupKey` forms share one order, that of their queue.
    const line = queue.key === undefined ? queue : queue.groupedQueue.base;
    const before = this.#reads.get(line);
    const body = before === undefined ? this.#bodies.peek(slot) : undefined;
    if (body !== undefined) return this.#routes.send({ queue, slot }, { route, reason, body });
    const readBody = (): Promise<Uint8Array> => this.#bodies.read(slot);
    // Yield when the time slice is spent. Reads from the cache resolve at once, so a long chain of them would otherwise
    // block the event loop.
    const next = (): Promise<Uint8Array> =>
      queue.groupedQueue.picked > UNSLICED_READS && this.#slice.isSpent()
        ? this.#slice.next().then(readBody)
        : readBody();
    const reading = before?.then(next, next) ?? next();
    const forget = (): void => {
      if (this.#reads.get(line) === reading) this.#reads.delete(line);
    };
    this.#reads.set(line, reading);
    reading.then(forget, forget);
    return reading.then(
      (read) => this.#routes.send({ queue, slot }, { route, reason, body: read }),
      (caught: unknown) => {
        if (caught instanceof DamagedBytes) {
          setAsidePicked(this.#core, slot, caught);
          return;
        }
        this.#core.log.error('Failed to read a message for dead-lettering; retrying', {
          channel: queue.name,
          error: String(caught),
        });
        this.#keep(queue, slot);
      },
    );
  }

  #send(
    queue: Queue,
    slot: number,
    target: ChannelName,
    reason: DeadLetterReason,
  ): Promise<void> | undefined {
    try {
      const keepExpiry = reason !== 'expired';
      // The message loses its own delivery limit, which would otherwise dead-letter it again.
      const order = {
        target,
        reRoutedFrom: queue.name,
        keepExpiry,
        keepLimit: false,
        form: target === neededTarget(queue) ? 'redrive' : 'dead-letter',
        cause: reason,
        redrive: reason === 'max-receives' && queue.groupedQueue.settings.deadLetter?.inOrder === true,
      } as const;
      return this.#mover.move(queue, slot, order);
    } catch (caught) {
      // A core limit is reached, or a needed target has just been deleted. Keep the message and retry.
      this.#core.log.error('Failed to move a message to its dead-letter target; retrying', {
        target,
        error: String(caught),
      });
      this.#core.queues.pick(queue, slot);
      this.#keep(queue, slot);
      return undefined;
    }
  }

  /** Keeps a picked message that cannot be moved now in its queue, hidden until the retry. */
  #keep(queue: Queue, slot: number): void {
    const { queues, clock, scheduler } = this.#core;
    if (queue.deleted) queues.discardPicked(slot);
    else if (!this.#held.holdAgain(queue, slot)) {
      const until = afterJump(clock) + RETRY_MS;
      // Keep an expired message's position. At the tail it would outlive newer messages, which a length limit would then
      // drop in its place.
      if (isPastTtl(this.#core, slot, clock.now())) queues.putDelayed(queue, slot, until);
      else queues.hideUntilRetry(queue, slot, until);
    }
    scheduler.poke();
  }

  #dropWithoutTarget(queue: Queue, slot: number, reason: DeadLetterReason): void {
    reportDropWithoutTarget(this.#core, { queue, slot }, reason);
    this.#drop(queue, slot);
  }

  #drop(queue: Queue, slot: number): void {
    this.#effects.remove(queue.groupedQueue, [this.#core.queues.table.sequence(slot)]);
    this.#core.queues.remove(queue, slot);
  }

  #targetOf(queue: Queue, slot: number, reason: DeadLetterReason): DeadLetterTarget | undefined {
    if (reason === 'max-receives') {
      const extras = this.#core.queues.table.extras.get(slot);
      if (extras !== undefined && extras.maxReceiveCount > 0) {
        return extras.maxReceiveQueue === '' ? undefined : { channel: extras.maxReceiveQueue as ChannelName };
      }
    }
    const settings = queue.groupedQueue.settings.deadLetter;
    return settings?.reasons.includes(reason) === true ? settings.target : undefined;
  }

  /** Targets of a message that a full queue rejects, for the caller to write. Undefined if routing fails. */
  copiesOfRefused(
    queue: Queue,
    view: MessageView,
    provenance: Provenance | undefined,
    isKept = false,
  ): readonly DeadLetterCopy[] | undefined {
    const target = targetOfRefused(queue);
    let copies: readonly DeadLetterCopy[] | undefined = [];
    if (target !== undefined) {
      copies = 'channel' in target ? [target] : this.#routes.copiesOfRefused(queue, target.route, view);
      if (copies !== undefined) queue.groupedQueue.deadLettered++;
    }
    if (copies?.length === 0) {
      if (isKept) return copies;
      countDrops(this.#core, queue, 'queue-full');
    }
    if (copies === undefined || !isReporting(this.#core)) return copies;
    reportSendRefused(this.#core, queue, { message: view, provenance }, copies);
    const onward = provenanceFrom(this.#core, queue, view);
    return copies.map((copy) => ({ provenance: onward, ...copy }));
  }

  /** See `RouteTargets.again`. */
  routeAgain(copy: MessageView, routing: Routing): readonly DeadLetterCopy[] {
    return this.#targets.again(copy, routing);
  }

  /** Dead-letters a message that a full queue rejected, if the queue is set to, without enqueuing it first. */
  refuse(queue: Queue, message: OutgoingMessage): void {
    const isKept = message.provenance?.isKept === true;
    if (targetOfRefused(queue) === undefined && !isReporting(this.#core)) {
      if (!isKept) countDrops(this.#core, queue, 'queue-full');
      return;
    }
    this.#resendRefused(queue, message, isKept);
  }

  /** Like `refuse`, but drops nothing. Returns false if the message has no dead-letter target, and the caller must store it. */
  divert(queue: Queue, message: OutgoingMessage): boolean {
    return targetOfRefused(queue) !== undefined && this.#resendRefused(queue, message, true);
  }

  #resendRefused(queue: Queue, message: OutgoingMessage, isKept: boolean): boolean {
    const w = new ByteWriter(message.body.length + 256);
    encodeMessage(w, message, queue.groupedQueue.base.id, 0);
    const view = new MessageView(w.buffer.subarray(0, w.length), this.#core.translators);
    const copies = this.copiesOfRefused(queue, view, message.provenance, isKept) ?? [];
    this.#routes.resend(queue, view, copies);
    return copies.length > 0;
  }
}

/** The queue's dead-letter target, if a dead letter must not create it. See `DeadLetterSettings.inOrder`. */
function neededTarget({ groupedQueue }: Queue): ChannelName | undefined {
  const { deadLetter } = groupedQueue.settings;
  return deadLetter?.inOrder === true && 'channel' in deadLetter.target
    ? deadLetter.target.channel
    : undefined;
}

function targetOfRefused({ groupedQueue }: Queue): DeadLetterTarget | undefined {
  const { overflow, deadLetter } = groupedQueue.settings;
  return overflow === 'reject-dead-letter' && deadLetter?.reasons.includes('overflow') === true
    ? deadLetter.target
    : undefined;
}
