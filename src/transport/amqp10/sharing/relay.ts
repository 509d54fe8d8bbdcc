import { RELEASED } from '../delivery-state.ts';
import type { Dialect, IncomingDelivery, IncomingHandler, IncomingLink } from '../dialect.ts';
import { readBeginning } from '../message/beginning.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from '../types/errors.ts';

function tooLargeError(sizeBytes: number, bytesMax: number): ErrorInfo {
  const description = `The message has ${sizeBytes} bytes, which is larger than the limit of ${bytesMax}`;
  return { condition: CONDITIONS.messageSizeExceeded, description };
}

/** The messages of one dialect on a link without a target. They wait until that dialect has accepted the link. */
class Branch {
  /** Rejects if the dialect refuses the client. */
  readonly opened: Promise<void>;
  readonly #link: IncomingLink;
  #handler: IncomingHandler | undefined;
  #bytesMax = Infinity;
  #waiting: IncomingDelivery[] | undefined = [];

  constructor(link: IncomingLink, joining: Promise<Dialect>) {
    this.#link = link;
    link.onEnd(() => {
      for (const delivery of this.#waiting?.splice(0) ?? []) delivery.settle(RELEASED);
    });
    this.opened = this.#open(joining);
  }

  take(delivery: IncomingDelivery): void | Promise<void> {
    if (this.#waiting !== undefined) {
      this.#waiting.push(delivery);
      return this.opened;
    }
    const { payload } = delivery;
    if (payload.length <= this.#bytesMax) return this.#handler?.message(delivery);
    const error = this.tooLarge(payload.length, this.#bytesMax, payload);
    if (delivery.isSettled) this.#link.detach(error);
    delivery.settle({ kind: 'rejected', error });
  }

  tooLarge(sizeBytes: number, bytesMax: number, beginning: Buffer): ErrorInfo {
    return this.#handler?.tooLarge?.(sizeBytes, bytesMax, beginning) ?? tooLargeError(sizeBytes, bytesMax);
  }

  async #open(joining: Promise<Dialect>): Promise<void> {
    await (await joining).attach(this.#view());
    const waiting = this.#waiting?.splice(0) ?? [];
    this.#waiting = undefined;
    await Promise.all(waiting.map(async (delivery) => this.take(delivery)));
  }

  /** The link as the dialect sees it. The client has had its answer already. */
  #view(): IncomingLink {
    const link = this.#link;
    return {
      direction: 'incoming',
      request: link.request,
      session: link.session,
      get isEnded() {
        return link.isEnded;
      },
      onEnd: (listener) => link.onEnd(listener),
      detach: (error) => link.detach(error),
      setWindow: () => undefined,
      accept: ({ messageBytesMax = Infinity }, handler) => {
        this.#handler = handler;
        this.#bytesMax = messageBytesMax;
        return !link.isEnded;
      },
    };
  }
}

/** Serves a link without a target. Each message goes to the dialect in whose way its `to` is written. */
export function attachRelay<Choice>(
  link: IncomingLink,
  choose: (address: string) => Choice,
  dialectOf: (choice: Choice) => Promise<Dialect>,
): void {
  const branches = new Map<Choice, Branch>();
  const branchOf = (payload: Buffer): Branch => {
    const choice = choose(readBeginning(payload).to ?? '');
    return branches.getOrInsertComputed(choice, () => new Branch(link, dialectOf(choice)));
  };
  link.accept(
    { receiverSettleMode: 'first' },
    {
      message: (delivery) => branchOf(delivery.payload).take(delivery),
      tooLarge(sizeBytes, bytesMax, beginning) {
        // The dialect only records the refusal, so the client need not wait for it.
        const branch = branchOf(beginning);
        branch.opened.then(
          () => branch.tooLarge(sizeBytes, bytesMax, beginning),
          (caught: unknown) => link.detach(caught instanceof AmqpError ? caught : undefined),
        );
        return tooLargeError(sizeBytes, bytesMax);
      },
    },
  );
}
