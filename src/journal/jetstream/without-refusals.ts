import { decorated, PublishError, type Expected, type FencedStream } from './stream.js';

/** What a server stores beside a payload, at most: subject, headers, sequence, time and check. */
const BESIDE_PAYLOAD_BYTES = 512;

/**
 * A stream that is sent nothing which its replicas would refuse. Before NATS 2.12 they refuse a message only after they have agreed on it, each for
 * itself, and count that in memory alone. One that restarts has forgotten the count, stores the last messages once more, and from then on holds
 * other messages under the same sequences; a leader that is chosen again drops as many without an answer (docs/adr/0024).
 *
 * So the expected last sequence is left out, and the publisher compares it with the sequence in the answer. `isBounded`: the stream had a bound
 * when it was opened; whether a message fits is decided here.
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
  /** Bytes ever published here; those of them that had their answer; and how many it may become, by the stream's last word. */
  #sentBytes = 0;
  #answeredBytes = 0;
  #sentBytesMax: number;
  /** Messages wait for this, so that they go out in their order. */
  #asking: Promise<unknown> | undefined;

  constructor(stream: FencedStream, isBounded: boolean) {
    this.#stream = stream;
    this.#sentBytesMax = isBounded ? 0 : Infinity;
  }

  async publish(subject: string, payload: Uint8Array, { lastSubjectSeq }: Expected): Promise<number> {
    const bytes = payload.byteLength + BESIDE_PAYLOAD_BYTES;
    // A writer begins: others may have written since the stream was asked.
    if (lastSubjectSeq !== undefined && this.#sentBytesMax < Infinity) this.#sentBytesMax = 0;
    if (this.#asking !== undefined || !this.#fits(bytes)) await (this.#asking ??= this.#ask());
    if (!this.#fits(bytes)) throw new PublishError('full', 'The NATS stream has no room for the message');
    this.#sentBytes += bytes;
    try {
      // The leader compares this one before it asks the replicas.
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
