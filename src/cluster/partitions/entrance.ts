import type { Clock, Timer } from '../../base/clock.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import type { CatalogAccess } from '../catalog/catalog-access.js';
import type { ChannelKind } from '../catalog/records.js';
import { HOLD_MS } from '../held-calls.js';
import type { Alignment } from './alignment.js';
import { NotHere } from './partition.js';

/** Calls that wait at one partition. */
const WAITING_MAX = 100_000;

/** What a call is about. */
export interface Need {
  readonly kind: ChannelKind;
  readonly of: readonly { readonly channel: ChannelName }[];
  /** Those channels may be other partitions', too. */
  readonly anywhere?: boolean;
  /** It reaches channels that it does not name, as an append does its log's targets. */
  readonly all?: boolean;
}

interface Waiting {
  readonly need: Need;
  readonly run: () => void;
  readonly reject: (error: unknown) => void;
  readonly timer: Timer;
  /** The catalog has all that the caller's had. */
  isCaughtUp: boolean;
}

export interface EntranceParts {
  readonly partition: number;
  readonly access: CatalogAccess;
  /** Absent at home, whose channels are the catalog's by themselves. */
  readonly alignment: Alignment | undefined;
  readonly clock: Clock;
}

/** Lets calls into a partition, in their order, when the channels that they are about are as the catalog says, and that is current. */
export class Entrance {
  readonly #p: EntranceParts;
  readonly #waiting = new Set<Waiting>();
  #isCatchingUp = false;
  #isClosed = false;

  constructor(parts: EntranceParts) {
    this.#p = parts;
  }

  /** Whether such a call would be made at once. */
  isOpen(need: Need): boolean {
    if (this.#isClosed || this.#waiting.size > 0 || !this.#p.access.isCurrent) return false;
    return this.#knows(need) && this.#isAligned(need);
  }

  pass<T>(need: Need, call: () => Promise<T>): Promise<T> {
    if (this.isOpen(need)) return call();
    if (this.#isClosed) return Promise.reject(new NotHere());
    if (this.#waiting.size >= WAITING_MAX) return Promise.reject(notNow());
    return new Promise((resolve, reject) => {
      const timer = this.#p.clock.after(HOLD_MS, () => {
        this.#waiting.delete(waiting);
        reject(notNow());
        this.look();
      });
      const waiting: Waiting = { need, run: () => resolve(call()), reject, timer, isCaughtUp: false };
      this.#waiting.add(waiting);
      if (this.#waiting.size === 1) this.look();
    });
  }

  /** To be called when something has changed that calls may wait for. */
  look(): void {
    for (const waiting of this.#waiting) {
      if (!this.#p.access.isCurrent) return;
      // The caller's node may have heard of a new channel sooner.
      if (!waiting.isCaughtUp && !this.#knows(waiting.need)) {
        this.#catchUp();
        return;
      }
      const isAligned = this.#isAligned(waiting.need);
      if (!isAligned && this.#p.alignment?.isStuck !== true) return;
      this.#waiting.delete(waiting);
      waiting.timer.cancel();
      try {
        // What waits behind may be what makes room.
        if (!isAligned) throw notNow();
        waiting.run();
      } catch (error) {
        waiting.reject(error);
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { timer, reject } of this.#waiting) {
      timer.cancel();
      reject(new NotHere());
    }
    this.#waiting.clear();
  }

  #catchUp(): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    const before = [...this.#waiting];
    void this.#p.access.caughtUp().then(() => {
      this.#isCatchingUp = false;
      for (const waiting of before) waiting.isCaughtUp = true;
      this.look();
    });
  }

  #knows({ kind, of, anywhere = false }: Need): boolean {
    const { partition, access } = this.#p;
    if (access.isHome) return true;
    let last: ChannelName | undefined;
    for (const { channel } of of) {
      if (channel === last) continue;
      last = channel;
      const record = access.catalog.find(kind, channel);
      if (record === undefined || (record.partition !== partition && !anywhere)) return false;
    }
    return true;
  }

  #isAligned({ kind, of, all = false }: Need): boolean {
    const { alignment, access } = this.#p;
    if (alignment === undefined || alignment.isDone) return true;
    const { catalog } = access;
    return (
      !all &&
      of.every(({ channel }) => {
        const real = catalog.resolve(channel);
        if (kind === 'log') return alignment.has(kind, real);
        // A sub-channel of a queue that is being deleted cannot be told from a queue that there is not.
        const base = catalog.baseOf(real);
        return base !== undefined && alignment.has(kind, base);
      })
    );
  }
}

function notNow(): BrokerError {
  return new BrokerError('unavailable', "The channel's partition cannot serve it at the moment. Try again");
}
