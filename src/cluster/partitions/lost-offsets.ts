import { NO_PRODUCER } from '../../core/batch-types.ts';
import type { OpenBroker } from '../../core/broker.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { GENERATION } from '../catalog/lineage.ts';

/** More offsets than a log can use between two losses. */
const OFFSETS_PER_GENERATION = 1e12;

/** In the partition's own registry: the generation for which all its logs have skipped. */
const SKIPPED = { kind: GENERATION.kind, key: 'skipped' } as const;

/**
 * After an operator has accepted the loss of a partition's data, makes each batch log continue at a far higher offset.
 * Consumers keep their offsets outside the partition, and would skip new records that reused the offsets of lost records.
 * They cross the gap as they cross a gap that compaction has left.
 */
export class LostOffsets {
  readonly #broker: OpenBroker;
  readonly #generation: number;
  /** Whether every log has skipped its offsets. After a loss, it is false until `finish` has run. */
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

  /** Moves a batch log's next offset beyond the lost offsets. Call it before the log is served. */
  async skipIn(channel: ChannelName): Promise<void> {
    if (this.wereSkippedEarlier() || this.#broker.logStats(channel)?.settings.batchFormat === undefined)
      return;
    await this.#broker.batches.append({
      channel,
      offsetMin: this.#generation * OFFSETS_PER_GENERATION,
      // Append a transaction marker, because consumers do not see markers. It has no producer, so it ends no transaction.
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

  /** Records that all logs have skipped. Logs that are created from now on begin at offset 0. */
  async finish(): Promise<void> {
    if (!this.wereSkippedEarlier())
      await this.#broker.change([{ do: 'put', ...SKIPPED, value: this.#generation }]);
    this.areSkipped = true;
  }
}
