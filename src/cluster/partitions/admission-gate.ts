import type { Timer } from '../../base/clock.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Envelope } from '../../core/outbox/outbox-messages.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import type { HeldNames } from '../catalog/held-names.ts';
import type { ChannelKind } from '../catalog/records.ts';
import type { Patience } from '../held-calls.ts';
import { knowsTarget } from './outbox-targets.ts';
import type { Reconciler } from './reconciler.ts';
import { NotHere } from './partition.ts';

/** The most calls that can wait at one partition. */
const WAITING_MAX = 100_000;
/** How long a call that needs the controller holds up the calls for other channels. */
const PATIENCE_MS = 100;

/** The channels that a call needs. */
export interface Need {
  readonly kind: ChannelKind;
  readonly of: readonly { readonly channel: ChannelName }[];
  /** The channels may also be on other partitions. */
  readonly anywhere?: boolean;
  /** The call also touches channels that it does not name, as an append does its log's fan-out targets. */
  readonly all?: boolean;
  /** The events that a send appends to logs. */
  readonly events?: Need['of'] | undefined;
  /** The call delivers outbox messages with these envelopes. */
  readonly outboxTargets?: readonly Envelope[];
  /** Run the call instead of failing it when it can wait no longer, because it ends leases that might never end otherwise. */
  readonly mustRun?: boolean;
}

interface Waiting {
  readonly need: Need;
  readonly run: () => void;
  readonly giveUp: () => void;
  readonly reject: (error: unknown) => void;
  readonly timer: Timer;
  /** This node's catalog has caught up since the call arrived, so it has every change that the calling node knew. */
  isCaughtUp: boolean;
}

export interface AdmissionGateParts extends Patience {
  readonly partition: number;
  readonly access: Pick<CatalogAccess, 'catalog' | 'caughtUp' | 'isController' | 'isCurrent'>;
  readonly heldNames: Pick<HeldNames, 'ended' | 'isEmpty'>;
  /** Undefined for the controller partition, whose channels always match the catalog. */
  readonly reconciler: Reconciler | undefined;
}

/**
 * Admits calls in order, once the catalog is current and their channels match it. Two kinds of calls step aside, so that
 * they do not hold up other channels: those that need the controller while it does not answer, and those for a channel under
 * a deletion hold. The calls for each channel still keep their order.
 */
export class AdmissionGate {
  readonly #parts: AdmissionGateParts;
  #waiting = new Set<Waiting>();
  readonly #aside = new Set<Waiting>();
  /** The channels of the calls that have stepped aside. */
  readonly #asideChannels = new Set<ChannelName>();
  #catchingUp: 'no' | 'asked' | 'overdue' = 'no';
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: AdmissionGateParts) {
    this.#parts = parts;
  }

  /** Whether a call with this need would run without waiting. */
  isOpen(need: Need): boolean {
    if (this.#isClosed || this.#waiting.size > 0 || !this.#parts.access.isCurrent) return false;
    return this.#knows(need) && this.#isReconciled(need) && !this.#followsAside(need) && !this.#isHeld(need);
  }

  pass<T>(need: Need, call: () => Promise<T>): Promise<T> {
    if (this.isOpen(need)) return call();
    if (this.#isClosed) return Promise.reject(new NotHere());
    if (this.#waiting.size + this.#aside.size >= WAITING_MAX) return giveUp(need, call);
    return new Promise((resolve, reject) => {
      const timer = this.#parts.clock.after(this.#parts.waitMs, () => this.#timeOut(waiting));
      const waiting: Waiting = {
        need,
        run: () => resolve(call()),
        giveUp: () => resolve(giveUp(need, call)),
        reject,
        timer,
        isCaughtUp: false,
      };
      this.#waiting.add(waiting);
      if (this.#waiting.size === 1) this.admitWaiting();
    });
  }

  /** Admits the waiting calls that can run now. Call it when the catalog or the reconciler progresses. */
  admitWaiting(): void {
    for (const waiting of this.#waiting) {
      if (!this.#parts.access.isCurrent) return;
      if (this.#isHeld(waiting.need)) {
        this.#stepAside(waiting);
        continue;
      }
      if (this.#needsController(waiting) || this.#followsAside(waiting.need)) {
        this.#catchUp();
        if (this.#catchingUp !== 'overdue') return;
        this.#stepAside(waiting);
        continue;
      }
      const isReconciled = this.#isReconciled(waiting.need);
      if (!isReconciled && this.#parts.reconciler?.isStuck !== true) return;
      this.#waiting.delete(waiting);
      waiting.timer.cancel();
      try {
        // Reject instead of waiting: the calls behind this one may free the space that it needs.
        if (isReconciled) waiting.run();
        else waiting.giveUp();
      } catch (error) {
        waiting.reject(error);
      }
    }
  }

  onHoldEnded(): void {
    this.#lineUpAgain();
    this.admitWaiting();
  }

  close(): void {
    this.#isClosed = true;
    this.#lineUpAgain();
    for (const { timer, reject } of this.#waiting) {
      timer.cancel();
      reject(new NotHere());
    }
    this.#waiting.clear();
  }

  /**
   * Gives up on a call that has waited too long. If it had stepped aside during a deletion hold, all calls that have stepped
   * aside are given up in order. Otherwise a later call would overtake the retry of this call.
   */
  #timeOut(waiting: Waiting): void {
    const isHeld = this.#aside.has(waiting) && !this.#parts.heldNames.isEmpty;
    for (const one of isHeld ? this.#aside : [waiting]) {
      this.#waiting.delete(one);
      this.#aside.delete(one);
      one.timer.cancel();
      one.giveUp();
    }
    if (isHeld) this.#asideChannels.clear();
    this.admitWaiting();
  }

  #isHeld(need: Need): boolean {
    const { access, heldNames } = this.#parts;
    if (heldNames.isEmpty) return false;
    const { outboxTargets = [] } = need;
    const isHeld = (name: ChannelName): boolean =>
      heldNames.ended(access.catalog.resolve(name)) !== undefined;
    return (
      channelsOf(need).some(({ channel }) => isHeld(channel)) ||
      outboxTargets.some(({ to }) => isHeld(to)) ||
      this.#followsAside(need)
    );
  }

  #needsController({ need, isCaughtUp }: Waiting): boolean {
    if (isCaughtUp) return false;
    // The caller's node may have learned of a new channel before this one.
    return (
      !this.#knows(need) || (this.#parts.reconciler?.awaitsController === true && !this.#isReconciled(need))
    );
  }

  #catchUp(): void {
    if (this.#catchingUp === 'no') {
      this.#catchingUp = 'asked';
      const before = [...this.#waiting];
      void this.#parts.access.caughtUp().then(() => {
        this.#catchingUp = 'no';
        for (const waiting of before) waiting.isCaughtUp = true;
        this.#lineUpAgain();
        this.admitWaiting();
      });
    }
    // Let the calls step aside if the controller does not answer in time. The timer also frees the calls that stepped aside
    // behind a call that has since timed out.
    this.#timer ??= this.#parts.clock.after(PATIENCE_MS, () => {
      this.#catchingUp = 'overdue';
      this.#lineUpAgain();
      this.admitWaiting();
    });
  }

  #stepAside(waiting: Waiting): void {
    this.#waiting.delete(waiting);
    this.#aside.add(waiting);
    for (const { channel } of channelsOf(waiting.need))
      this.#asideChannels.add(this.#parts.access.catalog.resolve(channel));
  }

  #followsAside(need: Need): boolean {
    const { catalog } = this.#parts.access;
    return (
      this.#aside.size > 0 &&
      channelsOf(need).some(({ channel }) => this.#asideChannels.has(catalog.resolve(channel)))
    );
  }

  #lineUpAgain(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#aside.size > 0) this.#waiting = new Set([...this.#aside, ...this.#waiting]);
    this.#aside.clear();
    this.#asideChannels.clear();
  }

  #knows({ kind, of, anywhere = false, outboxTargets }: Need): boolean {
    const { partition, access } = this.#parts;
    if (access.isController) return true;
    if (outboxTargets?.every((target) => knowsTarget(access.catalog, target)) === false) return false;
    let last: ChannelName | undefined;
    for (const { channel } of of) {
      if (channel === last) continue;
      last = channel;
      const record = access.catalog.find(kind, channel);
      if (record === undefined || (record.partition !== partition && !anywhere)) return false;
    }
    return true;
  }

  #isReconciled({ kind, of, all = false }: Need): boolean {
    const { reconciler, access } = this.#parts;
    if (reconciler === undefined || reconciler.isDone) return true;
    const { catalog } = access;
    return (
      !all &&
      of.every(({ channel }) => {
        const real = catalog.resolve(channel);
        if (kind === 'log') return reconciler.has(kind, real);
        // A message group of a queue that is being deleted looks like an unknown queue, so it waits.
        const base = catalog.baseOf(real);
        return base !== undefined && reconciler.has(kind, base);
      })
    );
  }
}

function channelsOf({ of, events }: Need): Need['of'] {
  return events === undefined ? of : [...of, ...events];
}

async function giveUp<T>({ mustRun }: Need, call: () => Promise<T>): Promise<T> {
  if (mustRun === true) return call();
  throw new BrokerError('unavailable', "The channel's partition cannot serve it at the moment. Try again");
}
