import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { NodeProblems } from '../problems.ts';
import type { LeaseBucket } from './bucket.ts';

/** The pause before each check. A server that was only behind has caught up by then. */
const CHECK_MS = 10_000;
const SUBJECT = 'replica of the bucket';

interface BucketDamageParts {
  readonly kv: LeaseBucket;
  /** The name of the server that leads the bucket. */
  readonly bucketLeader: () => Promise<string | undefined>;
  readonly isClosed: () => boolean;
  readonly problems?: NodeProblems;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Reports a problem that names the bucket's leading server, for as long as that server lacks records that are never deleted.
 * The other replicas are not checked, because only the leader's replica can be read by key.
 */
export class BucketDamage {
  readonly #parts: BucketDamageParts;
  #keys: readonly string[] | undefined;

  constructor(parts: BucketDamageParts) {
    this.#parts = parts;
  }

  /** Called with all keys that must exist, when one of them was not found. */
  report(keys: readonly string[]): void {
    if (this.#keys === undefined) this.#checkLater();
    this.#keys = keys;
  }

  #checkLater(): void {
    const { clock, isClosed } = this.#parts;
    clock.after(CHECK_MS, () => {
      if (!isClosed()) this.#check().catch(() => this.#checkLater());
    });
  }

  async #check(): Promise<void> {
    const { kv, bucketLeader, problems, log } = this.#parts;
    const server = await bucketLeader();
    const entries = await Promise.all((this.#keys ?? []).map((key) => kv.get(key)));
    if (server === undefined || !entries.includes(null)) {
      this.#keys = undefined;
      problems?.clear(SUBJECT);
      return;
    }
    const message = `The NATS server ${server} has lost records of the cluster's bucket. If the other servers have replicas and are running, stop it, empty its store_dir and start it again`;
    if (problems?.set(SUBJECT, { code: 'replica-damaged', message }) === true) log.warn(message, { server });
    this.#checkLater();
  }
}
