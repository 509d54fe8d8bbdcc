import { NumberMap } from '../../../base/number-map.ts';
import type { Queue } from '../model/types.ts';
import { ReplyError } from '../wire/reply.ts';
import type { Consumer } from './consuming/consumer.ts';
import type { DeliveredToken } from './host.ts';
import type { OutputPosition } from '../../../base/memory/output-progress.ts';

/**
 * Up to this many tag numbers per outstanding tag, scanning the range is cheaper than sorting the
 * outstanding tags.
 */
const GAPS_PER_TAG_MAX = 8;

/** A delivery that waits for its acknowledgement: the lease token, and whose prefetch it counts against. */
export interface Unacked extends DeliveredToken {
  readonly queue: Queue;
  readonly receiveCount: number;
  readonly position: OutputPosition;
  /** Undefined for messages taken with basic.get. */
  readonly consumer: Consumer | undefined;
  /**
   * Set once the message was requeued after a timeout. A late acknowledgement is accepted and has
   * no effect.
   */
  readonly late?: true;
}

/** Acknowledging a delivery from a stream only gives the consumer credit. It removes nothing. */
export function isStreamDelivery(unacked: Unacked): boolean {
  return unacked.queue.type === 'stream';
}

/** Unacknowledged deliveries of one channel, by delivery tag and in its order. */
export class UnackedDeliveries {
  readonly #byTag = new NumberMap<Unacked>();
  /** No tag below it is outstanding. */
  #lowest = 1;

  get size(): number {
    return this.#byTag.size;
  }

  add(tag: number, unacked: Unacked): void {
    if (tag < this.#lowest || this.#byTag.size === 0) this.#lowest = tag;
    this.#byTag.set(tag, unacked);
  }

  find(tag: number): Unacked | undefined {
    return this.#byTag.get(tag);
  }

  /** Replaces the entry of an outstanding tag. */
  replace(tag: number, unacked: Unacked): void {
    this.#byTag.set(tag, unacked);
  }

  /** See `DeliverySource.unsettled`. Settling a stream's delivery, or one that has timed out, removes nothing. */
  publishesBefore(): number[] {
    const removable = this.#byTag.values().filter((one) => one.late !== true && !isStreamDelivery(one));
    return removable.map((one) => one.publishesBefore);
  }

  /** The deliveries of one consumer, with their tags. */
  of(consumer: Consumer): readonly (readonly [number, Unacked])[] {
    return [...this.#byTag].filter(([, unacked]) => unacked.consumer === consumer);
  }

  /** Removes and returns a delivery. Throws 406 if the tag is not outstanding. */
  take(tag: number): Unacked {
    const unacked = this.#byTag.get(tag);
    if (unacked === undefined) throw unknownTag(tag);
    this.#byTag.delete(tag);
    return unacked;
  }

  /**
   * The outstanding tags up to `tag`, or all of them for 0. Throws 406 if `tag` itself is not
   * outstanding.
   */
  upTo(tag: number): readonly number[] {
    const byTag = this.#byTag;
    if (tag === 0) return byTag.keys();
    if (!byTag.has(tag)) throw unknownTag(tag);
    let tags: number[] = [];
    // After many single acknowledgements, the range has far more gaps than tags.
    if (tag - this.#lowest > byTag.size * GAPS_PER_TAG_MAX) tags = byTag.keys().filter((one) => one <= tag);
    else for (let one = this.#lowest; one <= tag; one++) if (byTag.has(one)) tags.push(one);
    this.#lowest = tags[0] ?? tag;
    return tags;
  }

  /** Adds deliveries again under their original tags. */
  restore(taken: readonly (readonly [number, Unacked])[]): void {
    for (const [tag, unacked] of taken) this.add(tag, unacked);
  }
}

function unknownTag(tag: number): ReplyError {
  return new ReplyError(406, `unknown delivery tag ${tag}`);
}

/** A new queue of that name may be in another partition, and use the same token for another message. An alias's target lives on. */
export function isOfDeletedQueue({
  channel,
  queue,
}: Pick<Unacked, 'channel'> & { readonly queue?: Queue }): boolean {
  return queue?.alive === false && channel === queue.channel;
}
