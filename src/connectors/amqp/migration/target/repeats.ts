import { crc32 } from 'node:zlib';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { Requests, TakenMessage } from '../steps.ts';

const { repeatWindow } = MIGRATION_LIMITS;

/**
 * Counts the messages that a queue may get for the second time. RabbitMQ marks a whole backlog as redelivered after its restart, so a
 * message counts only if it also looks like one that was stored shortly before the interruption.
 */
export class RepeatCounter {
  /** The checksums of the latest messages. */
  readonly #recent: number[] = [];
  /** How often each of them was there at the last interruption, less those that have come again. */
  #doubtful = new Map<number, number>();
  /** How many messages from before the start of this process may come again. */
  #unknown = 0;

  /** `position` is the number of messages that the queue has ever stored. */
  count({ messages, interruption }: Requests['store'], position: number): number {
    if (interruption !== undefined && this.#recent.length === 0)
      this.#unknown = Math.min(position, repeatWindow);
    else if (interruption === 'new') {
      this.#doubtful = new Map();
      for (const sum of this.#recent) this.#doubtful.set(sum, (this.#doubtful.get(sum) ?? 0) + 1);
    }
    let repeats = 0;
    for (const message of messages) {
      const sum = crc32(message.body, crc32(message.routingKey));
      this.#recent.push(sum);
      if (hasComeBack(message) && this.#takeDoubtful(sum)) repeats++;
    }
    this.#recent.splice(0, this.#recent.length - repeatWindow);
    return repeats;
  }

  #takeDoubtful(sum: number): boolean {
    const left = this.#doubtful.get(sum) ?? 0;
    if (left > 0) this.#doubtful.set(sum, left - 1);
    else if (this.#unknown > 0) this.#unknown--;
    else return false;
    return true;
  }
}

function hasComeBack({ redelivered, isLastDelivery = false }: TakenMessage): boolean {
  return redelivered || isLastDelivery;
}
