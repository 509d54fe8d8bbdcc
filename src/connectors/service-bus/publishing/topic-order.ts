import { Slice } from '../../../base/slices.js';

/** Runs sends in slices. One that has paused is not overtaken by a later send to the same topic. */
export class TopicOrder {
  /** For each topic with a paused send, the end of its last send. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** Returns a promise only if the send had to wait. */
  run<T>(topics: readonly string[], send: (slice: Slice) => T | Promise<T>): T | Promise<T> {
    const slice = new Slice();
    const earlier = topics.flatMap((topic) => this.#last.get(topic) ?? []);
    const result =
      earlier.length === 0
        ? send(slice)
        : Promise.all(earlier).then(async () => {
            if (slice.isSpent()) await slice.next();
            return send(slice);
          });
    if (!(result instanceof Promise)) return result;
    const forget = (): void => {
      for (const topic of topics) if (this.#last.get(topic) === ended) this.#last.delete(topic);
    };
    const ended: Promise<void> = result.then(forget, forget);
    for (const topic of topics) this.#last.set(topic, ended);
    return result;
  }
}
