import type { Log } from '../../../base/log.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { MessageRef } from '../../../core/browse-types.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendResult } from '../../../core/queue-types.ts';
import { STATE_CHANNEL } from '../topics/names.ts';
import { NO_BYTES } from '../wire/packets.ts';
import type { Queues } from './queues.ts';

/** Replaced entries are removed this many at a time, because each removal searches the broker's table of messages. */
const GARBAGE_BATCH = 512;
/** They are removed earlier when this many bytes have been written since the last removal. */
const GARBAGE_BYTES = 16 * 1024 * 1024;
const PAGE = { max: 5000, maxBytes: 16 * 1024 * 1024 };

/** Sets a key of the state map. The key's first word says what it is for. */
export function putState(key: string, value: Uint8Array): OutgoingMessage {
  return { channel: STATE_CHANNEL, metadata: key, body: value };
}

export function deleteState(key: string): OutgoingMessage {
  return putState(key, NO_BYTES);
}

/**
 * A durable map whose entries are the messages of one queue, so that a change of it is atomic with the copies in the same send. The last
 * message with a key counts, and an empty one deletes the key. It holds retained messages, wills and the packet identifiers of QoS 2.
 */
export class StateMap {
  readonly #broker: Broker;
  readonly #queues: Queues;
  readonly #log: Log;
  readonly #current = new Map<string, MessageRef>();
  /** In the order in which they may be removed: a deletion never comes before the value that it deletes. */
  #garbage: MessageRef[] = [];
  #writtenBytes = 0;
  #collecting: Promise<void> | undefined;

  constructor(broker: Broker, queues: Queues, log: Log) {
    this.#broker = broker;
    this.#queues = queues;
    this.#log = log;
  }

  /** The stored values by key, in the order of their writing. */
  async load(): Promise<ReadonlyMap<string, Uint8Array>> {
    const values = new Map<string, Uint8Array>();
    let after = this.#queues.exists(STATE_CHANNEL) ? 0 : undefined;
    while (after !== undefined) {
      const page = await this.#broker.browse({
        channel: STATE_CHANNEL,
        select: { state: 'any', after },
        ...PAGE,
      });
      for (const browsed of page.messages) {
        const { metadata: key, body } = browsed.message;
        this.#note(key, body.length, browsed);
        values.delete(key);
        if (body.length > 0) values.set(key, body);
      }
      after = page.last;
    }
    return values;
  }

  /** Creates the queue. Undefined if it exists. */
  prepare(): Promise<void> | undefined {
    if (this.#queues.exists(STATE_CHANNEL)) return undefined;
    return this.#queues.inTurn(STATE_CHANNEL, () => this.#queues.save(STATE_CHANNEL, {}, {}));
  }

  /** Call it for each message of `putState` and `deleteState` that has been stored, in their order. */
  stored({ metadata = '', body }: OutgoingMessage, result: SendResult): void {
    this.#note(metadata, body.length, result);
    const isDue = this.#garbage.length >= GARBAGE_BATCH || this.#writtenBytes >= GARBAGE_BYTES;
    if (isDue) this.#collecting ??= this.#collect().finally(() => (this.#collecting = undefined));
  }

  #note(key: string, bytes: number, { sequence, enqueuedAt }: MessageRef): void {
    const replaced = this.#current.get(key);
    if (replaced !== undefined) this.#garbage.push(replaced);
    this.#writtenBytes += bytes;
    if (bytes > 0) this.#current.set(key, { sequence, enqueuedAt });
    else {
      this.#current.delete(key);
      this.#garbage.push({ sequence, enqueuedAt });
    }
  }

  /** A batch that fails is tried again by the next collection. */
  async #collect(): Promise<void> {
    const garbage = this.#garbage;
    this.#writtenBytes = 0;
    try {
      do {
        const orders = garbage.slice(0, 2 * GARBAGE_BATCH);
        if (orders.length > 0)
          await this.#broker.take({
            channel: STATE_CHANNEL,
            orders,
            inFlight: 'leave',
            reason: 'it was replaced',
            client: '',
          });
        garbage.splice(0, orders.length);
      } while (garbage.length >= GARBAGE_BATCH);
    } catch (error) {
      this.#log.debug("Failed to remove replaced entries from MQTT's state queue", { error });
    }
  }

  /** For a reset, which has emptied the queue. */
  clear(): void {
    this.#current.clear();
    this.#garbage = [];
  }

  async whenIdle(): Promise<void> {
    await this.#collecting;
  }
}
