import { NO_PRODUCER } from '../../core/batch-types.js';
import type { OpenBroker } from '../../core/broker.js';
import type { ChannelName } from '../../core/channel-name.js';
import { GENERATION } from '../catalog/lineage.js';

/** More offsets than a log can use between two losses. */
const OFFSETS_PER_GENERATION = 1e12;

/** In the partition's own registry: the generation for which all its logs have skipped. */
const SKIPPED = { kind: GENERATION.kind, key: 'skipped' } as const;

/**
 * Consumers keep their offsets outside the partition, and would pass over new records that got the offsets of lost ones. So after an
 * accepted loss, each batch log continues far ahead. Its consumers cross the gap as they cross one that compaction has left.
 */
export class LostOffsets {
  readonly #broker: OpenBroker;
  readonly #generation: number;
  /** False until `finish` has run, if there ever was a loss. */
  areSkipped: boolean;

  constructor(broker: OpenBroker, generation: number) {
    this.#broker = broker;
    this.#generation = generation;
    this.areSkipped = generation === 0;
  }

  /** Throws if the leadership is lost. */
  wereSkippedEarlier(): boolean {
    return (this.#broker.registry.get<number>(SKIPPED.kind, SKIPPED.key)?.value ?? 0) >= this.#generation;
  }

  /** Call it before the log is served. */
  async skipIn(channel: ChannelName): Promise<void> {
    if (this.wereSkippedEarlier() || this.#broker.logStats(channel)?.settings.batchFormat === undefined)
      return;
    await this.#broker.batches.append({
      channel,
      offsetMin: this.#generation * OFFSETS_PER_GENERATION,
      // Consumers do not see a marker, and this one ends no transaction.
      kind: 'commit',
      producerId: NO_PRODUCER,
      producerEpoch: 0,
      firstSequence: 0,
      count: 1,
      maxTime: -1,
      clientId: '',
      body: new Uint8Array(0),
    });
  }

  /** Logs that are created from now on begin at offset 0. */
  async finish(): Promise<void> {
    if (!this.wereSkippedEarlier())
      await this.#broker.change([{ do: 'put', ...SKIPPED, value: this.#generation }]);
    this.areSkipped = true;
  }
}
