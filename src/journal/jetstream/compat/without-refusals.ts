import { decorated, PublishError, type Expected, type FencedStream } from '../stream.ts';

/** The most that a server stores in addition to a payload: subject, headers, sequence, time and checksum. */
const OVERHEAD_BYTES = 512;

/**
 * Avoids publishing anything that the replicas would reject. Before NATS 2.12, each replica rejects a message only after it has been
 * replicated, and counts the rejections in memory. A replica that restarts loses the count, stores the last messages again, and from then
 * on holds different messages under the same sequences (docs/adr/0024).
 *
 * So the expected last sequence is not sent, and the writer compares it with the sequence in the acknowledgement. If the stream has a size
 * limit (`isBounded`), this wrapper decides whether a message fits.
 */
export function withoutRefusals(stream: FencedStream, isBounded: boolean): FencedStream {
  const publisher = new Publisher(stream, isBounded);
  return decorated(stream, {
    publish: (subject, payload, expected) => publisher.publish(subject, payload, expected),
    freeBytes: () => publisher.freeBytes(),
  });
}

class Publisher {
  readonly #stream: FencedStream;
  /** Totals since the start: bytes published, bytes answered, and the limit that follows from the last reported free space. */
  #sentBytes = 0;
  #answeredBytes = 0;
  #sentBytesMax: number;
  /** A pending request for the free space. All messages wait for it, which keeps them in order. */
  #asking: Promise<unknown> | undefined;

  constructor(stream: FencedStream, isBounded: boolean) {
    this.#stream = stream;
    this.#sentBytesMax = isBounded ? 0 : Infinity;
  }

  async publish(subject: string, payload: Uint8Array, { lastSubjectSeq }: Expected): Promise<number> {
    const bytes = payload.byteLength + OVERHEAD_BYTES;
    // A new writer is starting, and other writers may have used space since the last report.
    if (lastSubjectSeq !== undefined && this.#sentBytesMax < Infinity) this.#sentBytesMax = 0;
    if (this.#asking !== undefined || !this.#fits(bytes)) await (this.#asking ??= this.#ask());
    if (!this.#fits(bytes)) throw new PublishError('full', 'The NATS stream has no room for the message');
    this.#sentBytes += bytes;
    try {
      // The stream's leader checks the subject's last sequence before replicating, so that rejection is safe.
      return await this.#stream.publish(
        subject,
        payload,
        lastSubjectSeq === undefined ? {} : { lastSubjectSeq },
      );
    } finally {
      this.#answeredBytes += bytes;
    }
  }

  async freeBytes(): Promise<number | undefined> {
    const countedBytes = this.#answeredBytes;
    const freeBytes = await this.#stream.freeBytes();
    this.#sentBytesMax = countedBytes + (freeBytes ?? Infinity);
    return freeBytes;
  }

  #fits(bytes: number): boolean {
    return this.#sentBytes + bytes <= this.#sentBytesMax;
  }

  async #ask(): Promise<void> {
    try {
      await this.freeBytes();
    } catch (error) {
      throw new PublishError('unknown', 'Failed to check the free space of the NATS stream', {
        cause: error,
      });
    } finally {
      this.#asking = undefined;
    }
  }
}
