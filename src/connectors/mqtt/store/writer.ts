import { Slice } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { LeaseToken, SendOutcome } from '../../../core/queue-types.ts';
import type { SendOptions } from '../../../core/send-types.ts';
import { sendInParts } from '../../kit/fan-out/fan-out.ts';
import type { FanOutContext } from '../../kit/fan-out/part-writer.ts';
import { ENTRY_MAX } from '../../kit/fan-out/parts.ts';
import { STATE_CHANNEL } from '../topics/names.ts';
import { type StateMap, deleteState } from './state-map.ts';

/** Writes are joined up to this size, with shared content counted once, so that a batch stays a small part of the write backlog. */
const JOINED_BYTES_MAX = 4 * 1024 * 1024;

/** Messages and acknowledgements that are stored in one journal entry, unless they are more than one send takes. */
export interface Write {
  /** Changes of the state map come last, so that none is stored without the copies. */
  readonly messages: readonly OutgoingMessage[];
  /** Events for logs. Those whose log is gone are left out. */
  readonly appends?: readonly OutgoingMessage[] | undefined;
  /** If one of these leases has ended, this write fails with `lease-lost`. */
  readonly acks?: readonly LeaseToken[] | undefined;
  /**
   * Called when it is durable or has failed, in the order of the writes. A copy that a full queue refuses is no failure, and is in
   * `refused`. It must not throw.
   */
  readonly done: (error: BrokerError | undefined, refused: ReadonlySet<OutgoingMessage>) => void;
}

function contentsOf({ messages, appends }: Write): readonly OutgoingMessage[] {
  return appends === undefined || appends.length === 0 ? messages : [...messages, ...appends];
}

/** Whether it completes a delivery or only removes state, as PUBREC, PUBREL and PUBCOMP do. */
function freesSpace(write: Write): boolean {
  return (
    (write.acks?.length ?? 0) > 0 ||
    contentsOf(write).every(({ channel, body }) => channel === STATE_CHANNEL && body.length === 0)
  );
}

function bytesOf({ body, origin }: OutgoingMessage): number {
  return body.length + (origin?.bytes.length ?? 0);
}

/**
 * Joins the writes of all connections into batches. Only one batch is under way at a time: the core enqueues a batch without durable
 * messages at once, so it would overtake one that waits for the disk.
 */
export class Writer {
  readonly #context: FanOutContext;
  readonly #broker: Broker;
  readonly #state: StateMap;
  readonly onRefusedCopy: (error: BrokerError) => void;
  readonly #slice = new Slice();
  #waiting: Write[] = [];
  /** Of the batch that is under way. */
  readonly #refused = new Set<OutgoingMessage>();
  #isRunning = false;

  constructor(
    context: FanOutContext,
    broker: Broker,
    state: StateMap,
    onRefusedCopy: (error: BrokerError) => void,
  ) {
    this.#context = context;
    this.#broker = broker;
    this.#state = state;
    this.onRefusedCopy = onRefusedCopy;
  }

  write(write: Write): void {
    this.#waiting.push(write);
    if (this.#isRunning) return;
    this.#isRunning = true;
    // The other sockets that have data in this turn of the event loop share the batch.
    setImmediate(() => void this.#run());
  }

  /** Removes an entry of the state map. */
  forget(key: string, done: Write['done']): void {
    this.write({ messages: [deleteState(key)], done });
  }

  /** `write` as a promise. */
  store(messages: readonly OutgoingMessage[], acks: readonly LeaseToken[] = []): Promise<void> {
    return new Promise((resolve, reject) => {
      this.write({ messages, acks, done: (error) => (error === undefined ? resolve() : reject(error)) });
    });
  }

  /** Resolves when the earlier writes have ended. Undefined if there are none. */
  whenIdle(): Promise<void> | undefined {
    return this.#isRunning ? this.store([]).catch(() => undefined) : undefined;
  }

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) await this.#complete(this.#takeBatch());
    this.#isRunning = false;
  }

  async #complete(writes: readonly Write[]): Promise<void> {
    const error = await this.#send(writes).then(
      () => undefined,
      (caught: unknown) => BrokerError.from(caught),
    );
    if (error?.kind === 'lease-lost' && writes.length > 1) {
      // Joined writes fit one send, so nothing was stored. Halving them isolates those whose lease has ended.
      const half = Math.ceil(writes.length / 2);
      await this.#complete(writes.slice(0, half));
      return this.#complete(writes.slice(half));
    }
    for (const write of writes) {
      // It may send a message to every QoS 0 subscriber.
      if (this.#slice.isSpent()) await this.#slice.next();
      write.done(contentsOf(write).length > 0 ? error : undefined, this.#refused);
    }
    if (this.#refused.size > 0) this.#refused.clear();
  }

  #takeBatch(): readonly Write[] {
    const waiting = this.#waiting;
    let [count, messages, bytes] = [0, 0, 0];
    let joinedBytes = 0;
    // An alarm refuses a whole batch, so the writes that may pass it go apart from the others.
    const passes = this.#broker.resourceAlarms().length > 0 ? freesSpace(waiting[0] as Write) : undefined;
    for (const write of waiting) {
      if (passes !== undefined && freesSpace(write) !== passes) return waiting.splice(0, count);
      const contents = contentsOf(write);
      messages += contents.length;
      for (const message of contents) bytes += bytesOf(message);
      joinedBytes += contents[0]?.body.length ?? 0;
      if (
        count > 0 &&
        (messages > ENTRY_MAX.copies || bytes > ENTRY_MAX.bytes || joinedBytes > JOINED_BYTES_MAX)
      )
        return waiting.splice(0, count);
      count++;
    }
    this.#waiting = [];
    return waiting;
  }

  async #send(writes: readonly Write[]): Promise<void> {
    const messages: OutgoingMessage[] = [];
    const appends: OutgoingMessage[] = [];
    const acks: LeaseToken[] = [];
    let hasState = false;
    for (const write of writes) {
      for (const message of write.messages) messages.push(message);
      if (write.appends !== undefined) appends.push(...write.appends);
      if (write.acks !== undefined) acks.push(...write.acks);
      hasState ||= write.messages.at(-1)?.channel === STATE_CHANNEL;
    }
    if (hasState) await this.#state.prepare();
    if (messages.length + appends.length === 0) return;
    const broker = this.#broker;
    const form = writes.every(freesSpace) ? 'shared-move' : 'shared-send';
    const append = appends.filter(({ channel }) => broker.logStats(channel) !== undefined);
    // Events alone go to the partition of their log, which another node may lead.
    const options: SendOptions =
      messages.length + acks.length === 0 ? { form: 'checked-send', append } : { form, acks, append };
    this.#check(messages, await sendInParts(this.#context, broker, messages, options));
  }

  #check(messages: readonly OutgoingMessage[], outcomes: readonly SendOutcome[]): void {
    let failure: BrokerError | undefined;
    for (let i = 0; i < messages.length; i++) {
      const [message, outcome] = [messages[i] as OutgoingMessage, outcomes[i] as SendOutcome];
      const isState = message.channel === STATE_CHANNEL;
      if (outcome.ok) {
        if (isState) this.#state.stored(message, outcome);
      } else if (!isState && (outcome.error.kind === 'limit' || outcome.error.kind === 'not-found')) {
        this.onRefusedCopy(outcome.error);
        if (outcome.error.kind === 'limit') this.#refused.add(message);
      } else failure = outcome.error;
    }
    if (failure !== undefined) throw failure;
  }
}
