import type { Clock } from '../../../base/clock.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { MessageIdSource } from './message-ids.ts';

/** The registry entry of the last block that any node reserved. */
const BLOCK_KIND = 'gcp.id-block';
const BLOCK_KEY = 'messages';
/** The number of digits that follow the block number in an id. */
const PLACE_DIGITS = 7;

interface BlockRecord {
  readonly block: number;
}

/**
 * Message ids in a cluster: 17 digits, rising, from blocks that each node reserves through the
 * registry, so that no two nodes mint the same id. A block's number is at least the next Unix
 * second, so its ids are higher than any that `MessageIds` minted on a single node.
 */
export class MessageIdBlocks implements MessageIdSource {
  readonly #broker: Pick<Broker, 'registry' | 'change'>;
  readonly #clock: Clock;
  readonly #size: number;
  /** The current block and the next one. */
  readonly #blocks: number[] = [];
  #used = 0;
  #taking: Promise<void> | undefined;

  /** `size` is the number of ids in a block. */
  constructor(broker: Pick<Broker, 'registry' | 'change'>, clock: Clock, size = 10 ** PLACE_DIGITS) {
    this.#broker = broker;
    this.#clock = clock;
    this.#size = size;
  }

  /**
   * Reserves the next block once half of the current one is used, so that no publish has to wait
   * for it.
   */
  prepare(): void {
    // The next id retries after a failure. A caller that needs the block gets the error from
    // `ready`.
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
    this.#taking ??= retryOnConflict(this.#broker, () => this.#reserve()).finally(
      () => (this.#taking = undefined),
    );
    return this.#taking;
  }

  async #reserve(): Promise<void> {
    const last = this.#broker.registry.get<BlockRecord>(BLOCK_KIND, BLOCK_KEY);
    const block = Math.max(last?.value.block ?? 0, Math.floor(this.#clock.now() / 1000)) + 1;
    const value: BlockRecord = { block };
    await this.#broker.change([
      { do: 'put', kind: BLOCK_KIND, key: BLOCK_KEY, value, expected: last?.version ?? 0 },
    ]);
    this.#blocks.push(block);
  }
}
