import { periodOf, type Timer } from '../../base/clock.ts';
import { GCP_LIMITS } from './config.ts';
import { deleteAbandonedLogs } from './publisher/abandoned-logs.ts';
import { dropAckedMessages } from './publisher/acked-messages.ts';
import type { GcpServices } from './services.ts';
import { Expiration } from './subscriber/expiration.ts';

/** Periodically removes expired subscriptions, snapshots, logs and messages. */
export class Cleanup {
  readonly #services: GcpServices;
  readonly #expiration: Expiration;
  #timer: Timer | undefined;
  #tidying: Promise<void> | undefined;
  #leads = false;
  #isStopped = false;

  constructor(services: GcpServices) {
    this.#services = services;
    this.#expiration = new Expiration(services);
  }

  start(): void {
    if (this.#isStopped) return;
    const { clock } = this.#services;
    this.#timer = clock.after(periodOf(clock, GCP_LIMITS.tidyMs), () => {
      this.#tidying = this.#tidyUp().finally(() => this.start());
      clock.track?.(this.#tidying);
    });
  }

  join(): void {
    this.#expiration.join();
  }

  /** Makes this node also sweep expired snapshots and the logs of deleted topics. */
  lead(): void {
    this.#leads = true;
  }

  /** Counts as a use of every subscription. */
  renew(): void {
    this.#expiration.renew();
  }

  /** Called when partitions may have moved between nodes. */
  placed(): void {
    this.#expiration.placed();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#tidying;
  }

  async #tidyUp(): Promise<void> {
    const { log, placement, snapshots } = this.#services;
    try {
      await placement.current();
      if (this.#leads) await snapshots.sweep();
      await this.#expiration.sweep();
      if (this.#leads) await deleteAbandonedLogs(this.#services);
      await dropAckedMessages(this.#services);
    } catch (caught) {
      // The next run tries again.
      log.warn('Failed to remove expired Pub/Sub subscriptions, snapshots, logs or messages', {
        error: String(caught),
      });
    }
  }
}
