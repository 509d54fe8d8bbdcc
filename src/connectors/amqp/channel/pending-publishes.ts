import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';
import { unansweredRefusalOf } from '../errors.ts';

/** Publishes that followed each other without anybody waiting in between. */
export interface PublishGroup {
  open: number;
  done: PromiseWithResolvers<undefined> | undefined;
}

/** Lets a channel's later commands, and its close, wait for its publishes. What the outcomes mean for acknowledgements is in `PublishLedger`. */
export class PendingPublishes {
  count = 0;
  readonly #groups: PublishGroup[] = [];
  #resumed: PublishGroup | undefined;

  /** Counts a publish until the result is passed to `end`. */
  begin(): PublishGroup {
    const last = this.#groups.at(-1);
    let group = this.#resumed ?? (last?.done === undefined ? last : undefined);
    if (group === undefined) this.#groups.push((group = { open: 0, done: undefined }));
    this.count++;
    group.open++;
    return group;
  }

  end(group: PublishGroup): void {
    group.open--;
    this.count--;
    for (let first = this.#groups[0]; first?.open === 0; first = this.#groups[0]) {
      this.#groups.shift();
      first.done?.resolve(undefined);
    }
  }

  /** Runs `publish` after `wait`. Whoever waits for the earlier publishes meanwhile also waits for what it publishes. */
  later(
    recorded: RecordedPublish,
    wait: Promise<unknown>,
    publish: () => void,
    place?: PublishGroup,
  ): Promise<void> {
    const group = this.#within(place, () => this.begin());
    return wait
      .then(() => this.#within(group, publish))
      .catch((caught: unknown) => {
        recorded.refuse(unansweredRefusalOf(caught));
        throw caught;
      })
      .finally(() => this.end(group));
  }

  /** Like `later`, for a publish that must run in the same tick as the check that ends its wait. Call the result once. */
  defer(): (publish: () => void) => void {
    const group = this.begin();
    return (publish) => {
      this.#within(group, publish);
      this.end(group);
    };
  }

  /** Resolves when every publish so far has its outcome. Undefined if there is nothing to wait for. */
  done(): Promise<void> | undefined {
    const last = this.#groups.at(-1);
    return last && (last.done ??= Promise.withResolvers<undefined>()).promise;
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
