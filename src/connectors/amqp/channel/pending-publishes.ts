import { deferred, type Deferred } from '../../../base/deferred.js';

/** Publishes that followed each other without anybody waiting in between. */
export interface PublishGroup {
  readonly id: number;
  open: number;
  done: Deferred<boolean> | undefined;
}

/** The publishes of one channel that have no outcome yet. Outcomes may come in any order. */
export class PendingPublishes {
  count = 0;
  readonly #busy: Set<PendingPublishes> | undefined;
  readonly #groups: PublishGroup[] = [];
  #lastId = 0;
  /** The last group that was pending when a publish was discarded. */
  #failedId = 0;
  #resumed: PublishGroup | undefined;

  /** It is a member of `busy` while it has publishes. */
  constructor(busy?: Set<PendingPublishes>) {
    this.#busy = busy;
  }

  /** Counts a publish until the result is passed to `end`. */
  begin(): PublishGroup {
    const last = this.#groups.at(-1);
    let group = this.#resumed ?? (last?.done === undefined ? last : undefined);
    if (group === undefined) this.#groups.push((group = { id: ++this.#lastId, open: 0, done: undefined }));
    if (this.count++ === 0) this.#busy?.add(this);
    group.open++;
    return group;
  }

  end(group: PublishGroup): void {
    group.open--;
    if (--this.count === 0) this.#busy?.delete(this);
    for (let first = this.#groups[0]; first?.open === 0; first = this.#groups[0]) {
      this.#groups.shift();
      first.done?.resolve(first.id > this.#failedId);
    }
  }

  /** A publish was not stored, for a reason that is neither its client's nor a queue's. */
  onDiscarded(): void {
    this.#failedId = this.#lastId;
  }

  /** Runs `publish` after `wait`. Whoever waits for the earlier publishes meanwhile also waits for what it publishes. */
  later(wait: Promise<unknown>, publish: () => void, place?: PublishGroup): Promise<void> {
    const group = this.#within(place, () => this.begin());
    return wait
      .then(() => this.#within(group, publish))
      .catch((caught: unknown) => {
        this.onDiscarded();
        throw caught;
      })
      .finally(() => this.end(group));
  }

  /** Resolves when every publish so far has its outcome, with false if one was discarded. Undefined if there is nothing to wait for. */
  done(): Promise<boolean> | undefined {
    const last = this.#groups.at(-1);
    return last && (last.done ??= deferred<boolean>()).promise;
  }

  #within<T>(group: PublishGroup | undefined, work: () => T): T {
    this.#resumed = group;
    try {
      return work();
    } finally {
      this.#resumed = undefined;
    }
  }
}
