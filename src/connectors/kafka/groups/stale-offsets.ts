import { runInTurns, type Steps } from '../../../base/slices.js';
import type { RegistryIndex, RegistryView } from '../../../core/registry/types.js';
import { isOfCurrentTopic, OFFSETS_KIND, type CommittedOffset } from './offsets.js';
import type { Batch } from './writer.js';

const OFFSETS_PER_TURN = 2_000;

const BY_TOPIC: RegistryIndex = {
  kind: OFFSETS_KIND,
  groupOf: ({ value }) => (value as CommittedOffset).topic,
};

interface StaleOffsetsParts {
  readonly registry: RegistryView;
  readonly write: (fill: (batch: Batch) => void) => void;
  /** Present if the registry may lack a new topic until this resolves. */
  readonly caughtUp: (() => Promise<void>) | undefined;
}

/** Removes the offsets that deleted topics have left. No client sees them meanwhile. */
export class StaleOffsets {
  readonly #parts: StaleOffsetsParts;

  constructor(parts: StaleOffsetsParts) {
    this.#parts = parts;
  }

  removeOf(topic: string): void {
    const { write, caughtUp } = this.#parts;
    if (caughtUp === undefined) {
      write((batch) => batch.remove(OFFSETS_KIND, this.#keysOf(topic)));
      return;
    }
    const suspects = new Set(this.#keysOf(topic));
    const confirmed = (): string[] => this.#keysOf(topic).filter((key) => suspects.has(key));
    if (suspects.size > 0)
      void caughtUp().then(() => write((batch) => batch.remove(OFFSETS_KIND, confirmed())));
  }

  removeAll(): Promise<void> {
    return runInTurns(this.#search());
  }

  *#search(): Steps {
    const { registry } = this.#parts;
    const topics = new Set<string>();
    for (let from = ''; ; yield) {
      let read = 0;
      for (const { key, value } of registry.scan<CommittedOffset>(OFFSETS_KIND, from)) {
        if (!isOfCurrentTopic(registry, value)) topics.add(value.topic);
        from = key;
        if (++read === OFFSETS_PER_TURN) break;
      }
      if (read < OFFSETS_PER_TURN) break;
    }
    for (const topic of topics) this.removeOf(topic);
  }

  #keysOf(topic: string): string[] {
    const { registry } = this.#parts;
    return [...registry.scanGroup<CommittedOffset>(BY_TOPIC, topic)]
      .filter(({ value }) => !isOfCurrentTopic(registry, value))
      .map(({ key }) => key);
  }
}
