import type { Clock } from '../../../base/clock.js';
import type { Broker } from '../../../core/broker-api.js';
import { BrokerError } from '../../../core/errors.js';
import type { MessageIdSource } from './message-ids.js';

/** Registry entry of the last block that a node took. */
const BLOCK_KIND = 'gcp.id-block';
const BLOCK_KEY = 'messages';
/** Digits of an id behind those of its block. */
const PLACE_DIGITS = 7;
/** Times that another node may be faster. */
const ATTEMPTS_MAX = 100;

interface BlockRecord {
  readonly block: number;
}

/**
 * Message ids of a node among others: 17 digits, rising, from blocks that it takes through the registry, so that no two nodes have
 * the same. A block's number is at least the next second of the clock: its ids lie behind those that one machine has minted.
 */
export class MessageIdBlocks implements MessageIdSource {
  readonly #broker: Pick<Broker, 'registry' | 'change'>;
  readonly #clock: Clock;
  readonly #size: number;
  /** The one in use, and the next. */
  readonly #blocks: number[] = [];
  #used = 0;
  #taking: Promise<void> | undefined;

  /** `size`: ids of a block. */
  constructor(broker: Pick<Broker, 'registry' | 'change'>, clock: Clock, size = 10 ** PLACE_DIGITS) {
    this.#broker = broker;
    this.#clock = clock;
    this.#size = size;
  }

  /** Takes a block when half of the last one is used, so that nobody has to wait for it. */
  prepare(): void {
    // Tried again with the next id; who cannot do without hears of it by `ready`.
    if (this.#left() <= this.#size / 2) this.#take().catch(() => undefined);
  }

  ready(count: number): Promise<void> | undefined {
    return this.#left() >= count ? undefined : this.#take();
  }

  next(): string {
    this.prepare();
    const [block] = this.#blocks;
    if (block === undefined)
      throw new BrokerError('unavailable', 'The server has not reserved message IDs yet. Try again.');
    const id = String(block) + String(this.#used).padStart(PLACE_DIGITS, '0');
    if (++this.#used === this.#size) {
      this.#blocks.shift();
      this.#used = 0;
    }
    return id;
  }

  #left(): number {
    return this.#blocks.length * this.#size - this.#used;
  }

  #take(): Promise<void> {
    this.#taking ??= this.#claim().finally(() => (this.#taking = undefined));
    return this.#taking;
  }

  async #claim(): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const last = this.#broker.registry.get<BlockRecord>(BLOCK_KIND, BLOCK_KEY);
      const block = Math.max(last?.value.block ?? 0, Math.floor(this.#clock.now() / 1000)) + 1;
      const value: BlockRecord = { block };
      try {
        await this.#broker.change([
          { do: 'put', kind: BLOCK_KIND, key: BLOCK_KEY, value, expected: last?.version ?? 0 },
        ]);
        this.#blocks.push(block);
        return;
      } catch (caught) {
        const { kind } = BrokerError.from(caught);
        if (kind !== 'already-exists' && kind !== 'precondition') throw caught;
      }
    }
    throw new BrokerError('unavailable', 'The server has not reserved message IDs yet. Try again.');
  }
}
