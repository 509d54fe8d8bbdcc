import type { Authority } from '../../../../core/access/authority.ts';
import type { Capture, Captures } from '../../../kit/resources/captures.ts';

/** Beyond either limit, the oldest captures are forgotten. */
const CAPTURES_MAX = 10_000;
const CAPTURED_BYTES_MAX = 16 * 1024 * 1024;

export interface SnsCapture extends Capture {
  readonly region: string;
  readonly accountId: string;
  /** Undefined if the message was published directly to its endpoint. */
  readonly topicArn: string | undefined;
  readonly subscriptionArn: string | undefined;
  /** `json` if the body was chosen from a message with a text for each protocol. */
  readonly messageStructure: 'json' | undefined;
  /** In the format of Publish's MessageAttributes. */
  readonly attributes: Readonly<Record<string, object>>;
}

/** The latest SMS, e-mail and mobile push messages, in memory. */
export class CaptureStore implements Captures<SnsCapture> {
  /** Each capture with its size, oldest first. */
  readonly #sizes = new Map<SnsCapture, number>();
  #bytes = 0;

  add(capture: SnsCapture): void {
    const bytes = Buffer.byteLength(JSON.stringify(capture));
    this.#sizes.set(capture, bytes);
    this.#bytes += bytes;
    for (const oldest of this.#sizes.keys()) {
      if (this.#sizes.size <= CAPTURES_MAX && this.#bytes <= CAPTURED_BYTES_MAX) break;
      this.remove([oldest]);
    }
  }

  list(client: Authority): readonly SnsCapture[] {
    return [...this.#sizes.keys()].filter(({ resource }) =>
      client.may({ kind: 'queue', access: 'read', channel: resource }),
    );
  }

  remove(captures: readonly SnsCapture[]): void {
    for (const capture of captures) {
      this.#bytes -= this.#sizes.get(capture) ?? 0;
      this.#sizes.delete(capture);
    }
  }

  clear(): void {
    this.#sizes.clear();
    this.#bytes = 0;
  }
}
