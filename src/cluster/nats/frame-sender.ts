import type { BrokerError } from '../../core/errors.ts';
import { BUS_LIMITS } from './bus-limits.ts';
import { encodeFailure, encodeFrame, FrameKind, renumberFrame, type Frame } from './frames.ts';
import type { Subjects } from './subjects.ts';

/** The room that each message leaves for NATS's headers and the frame header. */
const HEAD_BYTES = 1024;
const NOTHING = new Uint8Array(0);

/** Identifies a request or a stream, in both directions. */
export type CallName = Pick<Frame, 'call' | 'caller' | 'service'>;

/** Publishes this node's frames, and splits each body into as many frames as necessary. */
export class FrameSender {
  readonly self: string;
  readonly #subjects: Subjects;
  readonly #prefix: string;
  readonly #frameBytes: number;
  #unflushed = 0;
  #flushing: Promise<void> | undefined;
  /** Set when the bus has closed. Callers then send nothing more. */
  closed = false;

  constructor(subjects: Subjects, self: string, prefix: string) {
    this.#subjects = subjects;
    this.self = self;
    this.#prefix = prefix;
    this.#frameBytes = Math.min(BUS_LIMITS.frameBytesMax, subjects.payloadBytesMax - HEAD_BYTES);
  }

  fitsInOneFrame(body: Uint8Array): boolean {
    return body.byteLength <= this.#frameBytes;
  }

  subjectOf(id: string): string {
    return `${this.#prefix}.bus.${id}`;
  }

  /**
   * Sends `body` in frames that are numbered from `part`. Resolves with the next frame number once the client can take
   * more data. Rejects with `unavailable` if the connection is lost.
   */
  async send(
    to: string,
    head: CallName & { readonly kind: FrameKind },
    body: Uint8Array = NOTHING,
    part = 0,
  ): Promise<number> {
    const { kind, call, caller, service } = head;
    const subject = `${this.subjectOf(to)}.${call}`;
    // NATS reports a missing subscriber on the reply subject. One report is enough, so only a call's first frame has
    // one.
    const asks = kind === FrameKind.request || kind === FrameKind.open;
    const reply = asks ? `${this.subjectOf(this.self)}.${call}` : undefined;
    const sender = this.self;
    const front = encodeFrame({ kind, call, caller, service, sender, part, last: true, payload: NOTHING });
    for (let at = 0, next = part; ; at += this.#frameBytes) {
      const payload = body.subarray(at, at + this.#frameBytes);
      const last = at + this.#frameBytes >= body.byteLength;
      renumberFrame(front, next++, last);
      this.#subjects.publish(subject, front, payload, at === 0 ? reply : undefined);
      this.#unflushed += front.length + payload.length;
      if (this.#unflushed >= BUS_LIMITS.unflushedBytesMax) await this.#flush();
      if (last) return next;
    }
  }

  /** Reports an error to the node that sent this frame. If the report is lost, that node times out instead. */
  sendFailure({ sender, call, caller, service }: Frame, error: BrokerError): void {
    if (this.closed) return;
    this.send(sender, { call, caller, service, kind: FrameKind.fail }, encodeFailure(error)).catch(
      () => undefined,
    );
  }

  /** Waits until the server has received everything that was published. */
  #flush(): Promise<void> {
    this.#flushing ??= this.#subjects.flush().finally(() => {
      this.#unflushed = 0;
      this.#flushing = undefined;
    });
    return this.#flushing;
  }
}
