import type { ServerContext } from '../../kit/hosting/protocol.js';
import { findEntity, type Entity } from './entity.js';
import type { Clock } from '../../../base/clock.js';
import { LeaderCall, TEXT_CODEC } from '../../kit/forwarding/leader-call.js';

/** Tells an entity's leader of a use that only another node has seen. Nothing is stored, because a new leader counts as a use. */
export class UseReports {
  /** By entity key: when this node last sent or received a report. */
  readonly times = new Map<string, number>();
  readonly #clock: Clock;
  readonly #report: LeaderCall<string, void>;

  constructor({ placement, ownBroker, clock }: ServerContext) {
    this.#clock = clock;
    this.#report = new LeaderCall(placement, {
      name: 'servicebus-use',
      request: TEXT_CODEC,
      run: (key) => {
        const entity = findEntity(ownBroker.registry, key);
        if (entity !== undefined) this.times.set(entity.key, clock.now());
      },
    });
  }

  send({ key, channel }: Entity): void {
    this.times.set(key, this.#clock.now());
    // The next use tries again.
    this.#report.call({ queue: channel }, key).catch(() => this.times.delete(key));
  }

  stop(): void {
    this.#report.stop();
  }
}
