import { realTime, type Timer, inClientTime } from '../../../base/clock.ts';
import type { AcquiredLock, GroupLock } from '../../../core/lock-types.ts';
import type { OutgoingLink } from '../../../transport/amqp10/dialect.ts';
import { sessionIdOf } from '../../kit/session-groups.ts';
import type { Peer } from '../session/peer.ts';
import { isKind } from '../session/refusals.ts';
import type { Dispositions } from './dispositions.ts';
import type { Endpoint } from './endpoint.ts';
import { sessionLockLost } from './settlement.ts';

/**
 * The link of an expired lock ends this much later, in real time. Azure is late too, so a receiver whose wait for more messages is as
 * long as the lock ends without an error.
 */
const DETACH_DELAY_MS = 2_000;

/** The lock that a receiver has on its session. The link ends with the lock, and the lock with the link. */
export class SessionLock {
  readonly lock: GroupLock;
  readonly link: OutgoingLink;
  readonly sessionId: string;
  /** Present once the link has ended. */
  released: Promise<void> | undefined;
  /** The settlements on the link. Set by its receiver. */
  dispositions: Pick<Dispositions, 'isIdle' | 'idle'> | undefined;
  readonly #peer: Peer;
  readonly #endpoint: Endpoint;
  readonly #rewinds: Timer | undefined;
  /** Message time. */
  #endsAt: number;
  #timer: Timer | undefined;
  #isLost = false;

  constructor(peer: Peer, link: OutgoingLink, endpoint: Endpoint, { endsAt, ...lock }: AcquiredLock) {
    this.#peer = peer;
    this.#endpoint = endpoint;
    this.link = link;
    this.lock = lock;
    this.sessionId = sessionIdOf(lock.group) ?? '';
    this.#endsAt = endsAt;
    peer.sessions.set(lock.group, this);
    this.#rewinds = peer.context.clock.onRewind?.((ms) => (this.#endsAt -= ms));
    this.#watch();
  }

  /** The lock's end, in the client's time. */
  get lockedUntil(): number {
    return inClientTime(this.#peer.context.clock, this.#endsAt);
  }

  /** Resolves with the new `lockedUntil`. */
  async renew(): Promise<number> {
    const { client, entity } = this.#endpoint;
    try {
      await this.#peer.shared.leaseCalls.run(this.lock.queue, async () => {
        this.#endsAt = await client.broker.groupLocks.renew(this.lock, entity.lockMs);
      });
    } catch (caught) {
      if (isKind(caught, 'lease-lost')) throw this.lose();
      throw caught;
    }
    if (!this.#isLost) return this.lockedUntil;
    // The lock was given up while the renewal was on its way.
    await client.broker.groupLocks.release(this.lock);
    throw sessionLockLost();
  }

  /** Ends the link, and returns the error for the call that found the lock gone. */
  lose(): Error {
    this.#isLost = true;
    const error = sessionLockLost();
    this.#detach(error);
    return error;
  }

  /** For a receive that has found the lock gone. */
  onReceiveRefused(): void {
    if (this.#peer.context.clock.now() < this.#endsAt) this.lose();
    else this.#expire();
  }

  /** Call it when the link has ended. The client may accept the session again at once, so the lock's end counts as a call from now on. */
  release(after: Promise<unknown>): void {
    this.#timer?.cancel();
    this.#rewinds?.cancel();
    const { sessions, context, shared } = this.#peer;
    this.released = shared.leaseCalls
      .run(this.lock.queue, () => after.then(() => this.#endLock()))
      .catch((error: unknown) =>
        context.log.debug('Failed to release a session; its lock will expire', { error }),
      )
      .finally(() => sessions.get(this.lock.group) === this && sessions.delete(this.lock.group));
    this.#peer.track(this.released);
  }

  /** A cluster's leader may not have ended an expired lock yet. Releasing that lock would not count its deliveries, so it is renewed for no time. */
  async #endLock(): Promise<void> {
    const { groupLocks } = this.#endpoint.client.broker;
    if (!this.#isLost) return groupLocks.release(this.lock);
    await groupLocks.renew(this.lock, 0).catch((caught: unknown) => {
      if (!isKind(caught, 'lease-lost')) throw caught;
    });
  }

  /** Settlements are answered first. They may be waiting for a leader, and the JavaScript SDK would wait a minute on the ended link. */
  #detach(error: Error): void {
    if (this.link.isEnded) return;
    if (this.dispositions?.isIdle === false) void this.dispositions.idle().then(() => this.#detach(error));
    else this.link.detach(this.#peer.refusalOf(error));
  }

  #watch(): void {
    const { clock } = this.#peer.context;
    const check = (): void => {
      if (this.#isLost || this.link.isEnded) return;
      if (clock.now() < this.#endsAt) this.#watch();
      else this.#expire();
    };
    this.#timer = clock.after(this.#endsAt - clock.now(), () => {
      // A renewal or a settlement that was made in time may be waiting for a leader, and needs the link for its answer.
      const answered =
        clock.now() < this.#endsAt ? undefined : this.#peer.shared.leaseCalls.answered(this.lock.queue);
      if (answered === undefined) check();
      else void answered.then(check);
    });
  }

  #expire(): void {
    if (this.#isLost || this.link.isEnded) return;
    this.#isLost = true;
    this.#timer?.cancel();
    this.#timer = realTime(this.#peer.context.clock).after(DETACH_DELAY_MS, () => this.lose());
  }
}
