import type { BrowsedMessage } from '../../../core/browse-types.ts';
import type { Endpoint } from '../links/endpoint.ts';
import { deadLetterNumberOf } from '../messages/dead-letters.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { browse } from './browse.ts';

/** The dead-letter queues whose index a node keeps. The one that was used longest ago is dropped. */
const QUEUES_MAX = 64;
const READS_AT_ONCE = 16;

interface Entry {
  /** What clients see. */
  readonly number: number;
  /** The message's sequence in the dead-letter queue. */
  readonly sequence: number;
}

interface Index {
  /** By number. Some of the messages may have been removed. */
  readonly entries: readonly Entry[];
  /** The last sequence that it covers. */
  readonly upTo: number;
}

async function firstOf(
  { client, channel }: Endpoint,
  after: number,
  upTo?: number,
): Promise<BrowsedMessage | undefined> {
  const select = { state: 'any', after, upTo } as const;
  return (await client.broker.browse({ channel, select, max: 1, maxBytes: 1 })).messages[0];
}

/**
 * A dead letter keeps its sequence number, while the core numbers a dead-letter queue in the order of arrival. This finds messages by the
 * kept number. The first request reads the whole queue, and later ones read only what has arrived since.
 */
export class DeadLetterNumbers {
  readonly #indexes = new Map<string, Index>();

  /** Up to `max` messages whose numbers lie above `after`, in the order of their numbers. */
  async *browse(endpoint: Endpoint, after: number, max: number): AsyncGenerator<BrowsedMessage> {
    const entries = (await this.#entriesOf(endpoint)).filter(({ number }) => number > after);
    for (let start = 0, left = max; left > 0 && start < entries.length;) {
      const reads = entries
        .slice(start, start + Math.min(left, READS_AT_ONCE))
        .map(({ sequence }) => firstOf(endpoint, sequence - 1, sequence));
      const found = (await Promise.all(reads)).filter((held) => held !== undefined);
      start += reads.length;
      yield* found;
      left -= found.length;
    }
  }

  /** The core's sequences. An unknown number becomes one that no message has. */
  async sequencesOf(endpoint: Endpoint, numbers: readonly number[]): Promise<number[]> {
    const wanted = new Set(numbers);
    const entries = (await this.#entriesOf(endpoint)).filter(({ number }) => wanted.has(number));
    const sequences = new Map(entries.map(({ number, sequence }) => [number, sequence]));
    return numbers.map((number, i) => sequences.get(number) ?? Number.MAX_SAFE_INTEGER - i);
  }

  async #entriesOf(endpoint: Endpoint): Promise<readonly Entry[]> {
    const { id } = endpoint.entity;
    const known = this.#indexes.get(id) ?? { entries: [], upTo: 0 };
    const added: Entry[] = [];
    for await (const held of browse(endpoint, undefined, { state: 'any', after: known.upTo }, Infinity)) {
      const { message, channel, sequence } = held;
      added.push({
        number: deadLetterNumberOf(ServiceBusMessage.fromStored(message, channel), sequence),
        sequence,
      });
    }
    const oldest = (await firstOf(endpoint, 0))?.sequence ?? Infinity;
    const entries = known.entries
      .concat(added)
      .filter(({ sequence }) => sequence >= oldest)
      .sort((a, b) => a.number - b.number);
    this.#indexes.delete(id);
    if (entries.length > 0) this.#indexes.set(id, { entries, upTo: added.at(-1)?.sequence ?? known.upTo });
    if (this.#indexes.size > QUEUES_MAX) this.#indexes.delete(this.#indexes.keys().next().value as string);
    return entries;
  }
}
