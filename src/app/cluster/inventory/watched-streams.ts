import { PublishError, decorated, type FencedStream } from '../../../journal/jetstream/stream.ts';
import type { Streams } from '../streams.ts';
import type { Intact, Inventory } from './inventory.ts';
import type { Progress } from './records.ts';

/** The streams of an open journal. They note how far NATS has acknowledged them, for the inventory. */
export class WatchedStreams {
  readonly streams: Streams;
  readonly #record: (progress: Progress) => Promise<void>;
  #acknowledged: Progress = { journal: 0, checkpoints: 0 };
  #recorded = this.#acknowledged;

  constructor(inventory: Inventory, partition: number, { streams, identity }: Intact) {
    this.#record = (progress) => inventory.recordProgress(partition, identity, progress);
    this.streams = {
      ...streams,
      stream: this.#watch(streams.stream, 'journal'),
      checkpoints: this.#watch(streams.checkpoints, 'checkpoints'),
    };
  }

  get hasWritten(): boolean {
    return this.#acknowledged.journal > 0;
  }

  /** Stores the acknowledged sequences in the bucket, if they have risen. */
  async record(): Promise<void> {
    const progress = this.#acknowledged;
    if (progress === this.#recorded) return;
    await this.#record(progress);
    this.#recorded = progress;
  }

  #watch(stream: FencedStream, name: keyof Progress): FencedStream {
    const publish: FencedStream['publish'] = async (subject, payload, expected) => {
      // A further fencing record in a stream that has lost its end would make the rest unreadable too.
      if (this.hasWritten && subject === this.streams.names.fencingRecord) {
        const lastSeq = await stream.lastSeq().catch(() => 0);
        if (lastSeq < this.#acknowledged.journal)
          throw new PublishError('unknown', 'NATS does not show the messages that it has acknowledged');
      }
      const seq = await stream.publish(subject, payload, expected);
      if (seq > this.#acknowledged[name]) this.#acknowledged = { ...this.#acknowledged, [name]: seq };
      return seq;
    };
    return decorated(stream, { publish });
  }
}
