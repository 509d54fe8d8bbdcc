import { countDrops, reportDrop } from '../reports/drops.ts';
import { ByteWriter } from '../../../base/bytes.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type { OutgoingMessage } from '../../message.ts';
import { encodeMessage, MessageView } from '../../message-codec.ts';
import type { Admission } from '../enqueue/admission.ts';
import { FORMS, type Form } from '../enqueue/forms.ts';
import { mayRefuse } from '../limits/room.ts';
import type { Channels } from '../channels.ts';
import type { Queue } from '../state/queue.ts';
import type { Death, HeldDeadLetter } from '../state/held-dead-letters.ts';
import type { PendingDeadLetters } from './pending-dead-letters.ts';
import type { RouteTargets } from './route-targets.ts';
import { copyOf, type Mover } from './mover.ts';
import type { DeadLetter, DeadLetterCopy } from '../../dead-letter-types.ts';
import type { DeadLetterReason } from '../../queue-types.ts';
import {
  lostDeadLetter,
  provenanceFrom,
  reportDeadLetter,
  reportHeld,
  reportRefused,
} from '../reports/departures.ts';
import { isReporting } from '../reports/reporting.ts';

/** Most full queues that pass one dead letter on to their own dead-letter targets; the next one exceeds its limit. */
const REFUSALS_MAX = 64;
const AT_MOST_ONCE = FORMS['routed-dead-letter'];
const AT_LEAST_ONCE = FORMS['held-dead-letter'];

/** What became of a held dead letter. `unavailable`: no other message of its queue can be forwarded now either. */
export type Forwarding = 'left' | 'waits' | 'unavailable';

/** The log operations that dead-lettering needs. */
export interface DeadLetterLogs {
  has(name: ChannelName): boolean;
  /** The log's real name, if `name` is an alias. */
  nameOf(name: ChannelName): ChannelName;
  /**
   * Appends the events and, in the same entry, removes the picked slot `from`, if given. `ended` reports
   * whether the write succeeded; if not, the slot is still picked. Throws the errors of an append.
   */
  forward(
    events: readonly OutgoingMessage[],
    from: DeadLetterPlace | undefined,
    ended: (written: boolean) => void,
  ): void;
}

/** The picked slot that holds a dead letter until it has moved. */
export interface DeadLetterPlace {
  readonly queue: Queue;
  readonly slot: number;
}

/** A dead letter that is about to be routed. */
interface Routable extends Death {
  readonly queue: Queue;
  readonly view: MessageView;
  readonly receiveCount: number;
  readonly reRoutedFrom: string;
  readonly place?: DeadLetter['place'];
  /** See `DeadLetter.whenSent`. Set by `#resolve`. */
  deliver?: () => void;
}

interface PartedCopies {
  readonly toQueues: readonly DeadLetterCopy[];
  readonly toLogs: readonly DeadLetterCopy[];
}

/** Moves dead letters to the targets of a route: queues, logs or both. */
export class DeadLetterRoutes {
  readonly #core: CoreContext;
  readonly #admission: Admission;
  readonly #channels: Channels;
  readonly #mover: Mover;
  readonly #underWay: PendingDeadLetters;
  readonly #targets: RouteTargets;
  readonly #keep: (from: DeadLetterPlace) => void;
  logs: DeadLetterLogs | undefined;

  /** `keep` leaves a picked dead letter that cannot be moved now in its queue. */
  constructor(
    core: CoreContext,
    parts: {
      admission: Admission;
      channels: Channels;
      mover: Mover;
      underWay: PendingDeadLetters;
      targets: RouteTargets;
    },
    keep: (from: DeadLetterPlace) => void,
  ) {
    this.#core = core;
    this.#admission = parts.admission;
    this.#channels = parts.channels;
    this.#mover = parts.mover;
    this.#underWay = parts.underWay;
    this.#keep = keep;
    this.#targets = parts.targets;
  }

  /** Routes a picked dead letter. Returns a promise if its copies for queues are written later. */
  send(
    from: DeadLetterPlace,
    letter: { route: string; reason: DeadLetterReason; body: Uint8Array },
  ): Promise<void> | undefined {
    const routable = this.#routable(from, { reason: letter.reason, at: this.#core.clock.now() }, letter.body);
    const copies = this.#resolve(letter.route, routable);
    if (copies === undefined || this.#exceedsQuota(copies)) {
      this.#keep(from);
      return undefined;
    }
    return this.#sendOnce(from, routable, copies);
  }

  /** Routes a held dead letter of a queue that does not ask for at-least-once. */
  release(
    queue: Queue,
    letter: HeldDeadLetter,
    { route, body }: { route: string; body: Uint8Array },
  ): Forwarding {
    const from = { queue, slot: letter.slot };
    const routable = this.#routable(from, letter, body);
    const copies = this.#resolve(route, routable);
    if (copies === undefined || this.#exceedsQuota(copies)) return 'waits';
    this.#core.queues.pick(queue, letter.slot);
    return this.#outcomeOf(from, this.#sendOnce(from, routable, copies));
  }

  #exceedsQuota(copies: readonly DeadLetterCopy[]): boolean {
    return this.#admission.quotaRefusal(AT_MOST_ONCE, copies) !== undefined;
  }

  /**
   * Returns what became of a held dead letter after an attempt to move it. If the move has failed, the message is held
   * again.
   */
  #outcomeOf({ queue, slot }: DeadLetterPlace, leaving: Promise<void> | undefined): Forwarding {
    if (leaving !== undefined) this.#underWay.leavesAfter(leaving);
    return this.#core.queues.heldDeadLetters.of(queue.groupedQueue)?.bySlot.has(slot) === true
      ? 'waits'
      : 'left';
  }

  #sendOnce(
    from: DeadLetterPlace,
    routable: Routable,
    copies: readonly DeadLetterCopy[],
  ): Promise<void> | undefined {
    const reported = this.#reported(from, routable, copies);
    routable.deliver?.();
    if (copies.length === 0 && routable.deliver === undefined)
      reportDrop(this.#core, from, 'dead-letter-unrouted', () =>
        lostDeadLetter(this.#core, from, routable.reason, 'its dead-letter exchange routed it to no queue'),
      );
    return this.#leave(from, routable.view, this.#withinBounds(routable.view, reported, from.queue));
  }

  /** Reports a dead letter, and links its copies to it. */
  #reported(
    from: DeadLetterPlace,
    { reason, view }: Routable,
    copies: readonly DeadLetterCopy[],
  ): readonly DeadLetterCopy[] {
    const core = this.#core;
    if (!isReporting(core)) return copies;
    const provenance = provenanceFrom(core, from.queue, view);
    // A message that was read from disk may not be tracked yet.
    core.queues.tracked.track(from.slot, provenance?.parentId ?? '');
    const targets = copies.flatMap(({ channel, isSpare }) =>
      isSpare ? [] : this.#channels.resolve(channel),
    );
    reportDeadLetter(core, from, reason, targets);
    return copies.map((copy) => ({ ...copy, provenance }));
  }

  /**
   * Sends a held dead letter to those of its targets that have room; it leaves its queue with the last copy.
   * `full` lists the targets that earlier dead letters wait for, and this one adds its own.
   */
  sendHeld(
    queue: Queue,
    letter: HeldDeadLetter,
    { route, body, full }: { route: string; body: Uint8Array; full: Set<ChannelName> },
  ): Forwarding {
    const from = { queue, slot: letter.slot };
    const routable = this.#routable(from, letter, body);
    const routed = this.#resolve(route, routable);
    if (routed === undefined || this.#channels.outboxPort?.isStale() === true) return 'unavailable';
    if (routed.length === 0 && letter.delivered === undefined && routable.deliver === undefined)
      return this.#waits(from, letter, 'its dead-letter exchange routes it to no queue');
    const { view } = routable;
    const copies = routed.filter(({ channel }) => letter.delivered?.has(channel) !== true);
    if (this.#admission.quotaRefusal(AT_LEAST_ONCE, copies) !== undefined)
      return this.#waits(from, letter, 'a storage quota is used up');
    for (const copy of copies)
      if (
        this.#channels.isBeingDeleted(copy.channel) ||
        this.#refusing(copy, view, AT_LEAST_ONCE) !== undefined
      )
        full.add(copy.channel);
    // Send nothing yet if there is a spare copy. The other copies may then only stand in for a target whose deletion can
    // still fail.
    const isUndecided = copies.some(({ isSpare }) => isSpare);
    const free = isUndecided ? [] : copies.filter(({ channel }) => !full.has(channel));
    if (free.length === copies.length) {
      routable.deliver?.();
      this.#core.queues.pick(queue, letter.slot);
      return this.#outcomeOf(from, this.#leave(from, view, this.#reported(from, routable, copies)));
    }
    // Send only to queues for now. Logs get their copies in the last step, because a write to a log may fail later.
    const early = this.#reported(from, routable, this.#parted(free).toQueues).map((copy) => ({
      ...copy,
      reRoutedFrom: queue.name,
    }));
    if (early.length > 0 && this.#trying(undefined, () => this.#mover.resend(view, early, undefined)))
      for (const { channel } of early) (letter.delivered ??= new Set()).add(channel);
    const blocked = copies.find(({ channel }) => full.has(channel));
    if (blocked === undefined) return 'waits';
    return this.#waits(
      from,
      letter,
      `${blocked.channel} is ${this.#channels.isBeingDeleted(blocked.channel) ? 'being deleted' : 'full'}`,
    );
  }

  /** Reports why a held dead letter waits, unless that is the same as at its last attempt. */
  #waits(from: DeadLetterPlace, letter: HeldDeadLetter, why: string): Forwarding {
    if (letter.reportedWait !== why && isReporting(this.#core)) {
      letter.reportedWait = why;
      reportHeld(this.#core, from, letter.reason, why);
    }
    return 'waits';
  }

  #routable({ queue, slot }: DeadLetterPlace, { reason, at }: Death, body: Uint8Array): Routable {
    const { table } = this.#core.queues;
    const view = new MessageView(body, this.#core.translators);
    const { reRoutedFrom = '', delayedTo = 0 } = table.extras.get(slot) ?? {};
    // Ignore a delay that ends after the time of death. It only marks a parked or held message.
    const availableAt = Math.max(table.enqueuedAt(slot), delayedTo <= at ? delayedTo : 0);
    const place = { sequence: table.sequence(slot), availableAt };
    return { queue, reason, at, view, receiveCount: table.receives(slot), reRoutedFrom, place };
  }

  /** The target of a copy, if it is full. A queue in another partition is checked there, on delivery. */
  #refusing(copy: DeadLetterCopy, view: MessageView, form: Form): Queue | undefined {
    const { channel, toLog, isSpare } = copy;
    const target = toLog === true || isSpare === true ? undefined : this.#channels.find(channel);
    if (target === undefined || !mayRefuse(target)) return undefined;
    return this.#admission.admitStored(form).hasRoom(target, copyOf(view, copy, true), undefined)
      ? undefined
      : target;
  }

  /** The copies that fit. A full queue drops its copy, or passes it on under `reject-dead-letter`. */
  #withinBounds(
    view: MessageView,
    copies: readonly DeadLetterCopy[],
    source: Queue,
    budget = { refusals: REFUSALS_MAX },
  ): readonly DeadLetterCopy[] {
    return copies.flatMap((copy) => {
      const target = this.#refusing(copy, view, AT_MOST_ONCE);
      if (target === undefined) return [{ ...copy, refusable: true }];
      const { overflow, deadLetter } = target.groupedQueue.settings;
      const report = (onward: readonly DeadLetterCopy[]): void => {
        if (onward.length === 0) countDrops(this.#core, target, 'queue-full');
        if (isReporting(this.#core))
          reportRefused(this.#core, target, { message: view, provenance: copy.provenance }, onward);
      };
      const passesOn = overflow === 'reject-dead-letter' && deadLetter?.reasons.includes('overflow') === true;
      if (!passesOn) {
        report([]);
        return [];
      }
      if (budget.refusals-- <= 0) return [copy];
      target.groupedQueue.deadLettered++;
      const provenance = copy.provenance && provenanceFrom(this.#core, target, view);
      if ('channel' in deadLetter.target) {
        report([deadLetter.target]);
        const { channel } = deadLetter.target;
        return [{ ...copy, channel, reRoutedFrom: target.name, provenance, routing: undefined }];
      }
      const w = new ByteWriter(view.payload.length + (copy.originBytes?.length ?? 0));
      encodeMessage(w, copyOf(view, copy, true), target.groupedQueue.mintId, 0);
      const refused = new MessageView(w.buffer.subarray(0, w.length), this.#core.translators);
      const onward = this.#routeRefused(target, deadLetter.target.route, refused, source.name);
      if (onward === undefined) return [copy];
      report(onward);
      return this.#withinBounds(refused, onward, target, budget).map((next) => ({
        ...copy,
        toLog: false,
        provenance,
        routing: undefined,
        ...next,
      }));
    });
  }

  #routeRefused(
    queue: Queue,
    route: string,
    view: MessageView,
    reRoutedFrom: string,
  ): readonly DeadLetterCopy[] | undefined {
    const at = this.#core.clock.now();
    const routable: Routable = { queue, reason: 'overflow', at, view, receiveCount: 0, reRoutedFrom };
    const copies = this.#resolve(route, routable);
    if (copies !== undefined) routable.deliver?.();
    return copies?.map((copy) => ({ ...copy, reRoutedFrom: queue.name }));
  }

  /** Writes the copies and removes the picked message. */
  #leave(
    from: DeadLetterPlace,
    view: MessageView,
    copies: readonly DeadLetterCopy[],
  ): Promise<void> | undefined {
    const { toQueues, toLogs } = this.#parted(copies);
    if (toLogs.length > 0 && toQueues.length > 0)
      return this.#sendToBoth(from, view.payload, { toQueues, toLogs });
    this.#trying(from, () => {
      if (toLogs.length === 0) this.#mover.resend(view, toQueues, from);
      else
        this.#forward(view, toLogs, from, (written) => {
          if (!written) this.#keep(from);
        });
    });
    return undefined;
  }

  /** The targets of a message that a full queue rejected. Undefined if routing fails. */
  copiesOfRefused(queue: Queue, route: string, view: MessageView): readonly DeadLetterCopy[] | undefined {
    const copies = this.#routeRefused(queue, route, view, '');
    return copies === undefined ? undefined : this.#withinBounds(view, copies, queue);
  }

  /** Writes the dead letters of a message that a full queue rejected. */
  resend(queue: Queue, view: MessageView, copies: readonly DeadLetterCopy[]): void {
    const { toQueues, toLogs } = this.#parted(copies);
    if (toQueues.length > 0) this.#mover.resend(view, toQueues, undefined);
    if (toLogs.length === 0) return;
    this.#forward(view, toLogs, undefined, (written) => {
      if (written) return;
      countDrops(this.#core, queue, 'not-stored', toLogs.length);
      this.#core.log.error('Failed to store a dead letter', { channel: queue.name });
    });
  }

  /**
   * Writes to logs first, then to queues. If the broker stops in between, the message stays in its queue and
   * is dead-lettered again. Resolves when the second step has begun.
   */
  #sendToBoth(from: DeadLetterPlace, body: Uint8Array, { toQueues, toLogs }: PartedCopies): Promise<void> {
    // Copied, because peeked bytes may be overwritten.
    const view = new MessageView(Buffer.from(body), this.#core.translators);
    return new Promise((resolve) => {
      const ended = (written: boolean): void => {
        // Leave out the queues that have been deleted meanwhile, because a copy would create them again.
        const left = toQueues.filter((copy) => this.#targets.exists(copy));
        if (!written) this.#keep(from);
        else if (from.queue.deleted) {
          this.#mover.resend(view, left, undefined);
          this.#core.queues.discardPicked(from.slot);
        } else this.#trying(from, () => this.#mover.resend(view, left, from));
        resolve();
      };
      const begun = this.#trying(from, () => this.#forward(view, toLogs, undefined, ended));
      if (!begun) resolve();
    });
  }

  /** Runs a move. Only a core limit can fail it; nothing has changed then, and the message is retried. */
  #trying(from: DeadLetterPlace | undefined, move: () => void): boolean {
    try {
      move();
      return true;
    } catch (caught) {
      this.#core.log.error('Failed to move a message to its dead-letter target; retrying', {
        error: String(caught),
      });
      if (from !== undefined) this.#keep(from);
      return false;
    }
  }

  #forward(
    view: MessageView,
    copies: readonly DeadLetterCopy[],
    from: DeadLetterPlace | undefined,
    ended: (written: boolean) => void,
  ): void {
    const { logs } = this;
    if (logs === undefined) return;
    const names = copies.map((copy) => logs.nameOf(copy.channel));
    const events = copies.map((copy) => copyOf(view, copy, false));
    const landed = (): void => {
      for (const name of names) this.#underWay.landed(name);
    };
    for (const name of names) this.#underWay.left(name);
    try {
      logs.forward(events, from, (written) => {
        landed();
        ended(written);
      });
    } catch (caught) {
      landed();
      throw caught;
    }
  }

  /**
   * Splits the copies by how they are written. A copy for a log that goes through an outbox is written like a copy for a
   * queue.
   */
  #parted(copies: readonly DeadLetterCopy[]): PartedCopies {
    const toLogs = copies.filter(
      (copy) => copy.toLog === true && this.#channels.outboxPort?.forDeadLetter(copy) === undefined,
    );
    return { toQueues: toLogs.length === 0 ? copies : copies.filter((one) => !toLogs.includes(one)), toLogs };
  }

  #resolve(route: string, letter: Routable): readonly DeadLetterCopy[] | undefined {
    const { view: message, queue, reason, receiveCount, reRoutedFrom, place, at: now } = letter;
    const channel = queue.name;
    const whenSent = (deliver: () => void): void => void (letter.deliver = deliver);
    return this.#targets.of(route, {
      message,
      channel,
      reason,
      receiveCount,
      reRoutedFrom,
      place,
      now,
      whenSent,
    });
  }
}
