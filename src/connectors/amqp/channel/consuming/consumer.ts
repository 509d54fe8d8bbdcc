import { ownedCopy } from '../../../../base/memory/owned-bytes.ts';
import type { BrokerError } from '../../../../core/errors.ts';
import type { Consumer as BrokerConsumer, ConsumerProfile } from '../../../../core/queue-types.ts';
import type { FieldTable } from '../../wire/field-table.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { Queue } from '../../model/types.ts';
import type { ReadGrant } from '../../../../core/access/grants.ts';

/** The channel of a consumer, which decides how much credit the consumer gets. */
export interface ConsumerChannel {
  /** The prefetch that its consumers share; 0 = unlimited. */
  readonly sharedPrefetch: number;
  /**
   * Refills the consumer's credit after acknowledgements, or after its deliveries were written to
   * the socket.
   */
  refillCredit(consumer: Consumer): void;
  /** The credit that the consumer would have after a refill. */
  creditFor(consumer: Consumer): number;
  /** Why the channel holds back deliveries, if it does. */
  pauseReason(): string | undefined;
}

export interface ConsumerOptions {
  readonly grant: ReadGrant;
  readonly tag: string;
  readonly queue: Queue;
  readonly noAck: boolean;
  readonly exclusive: boolean;
  /** The queue serves one consumer at a time. */
  readonly single: boolean;
  readonly priority: number;
  /** The maximum number of unacknowledged deliveries. */
  readonly prefetch: number;
  /** The sequence at which it starts to read a stream. */
  readonly streamSequence: number;
  /** The acknowledgement timeout. 0 means no limit. */
  readonly ackTimeoutMs: number;
  /** As given by the client. */
  readonly arguments: FieldTable;
}

export class InExclusiveUse extends ReplyError {}

/** The AMQP error for a consumer that the broker refuses with `forbidden`. */
export function inExclusiveUse(queue: Queue, vhost: string): ReplyError {
  return new InExclusiveUse(403, `queue '${queue.name}' in vhost '${vhost}' in exclusive use`);
}

/** Starts a consumer in the broker with credit for `credit` messages. */
export type StartDispatch = (consumer: Consumer, credit: number) => BrokerConsumer;

/**
 * One consumer of a channel. Its credit at the broker plus its unacknowledged deliveries never
 * exceed its prefetch. Dispatch also pauses after `consumerWindowBytes` of bodies, until the socket
 * has taken them.
 */
export class Consumer {
  readonly options: ConsumerOptions;
  readonly channel: ConsumerChannel;
  /** The consumer tag as a short string on the wire. */
  readonly tagBytes: Buffer;
  readonly profile: ConsumerProfile;
  /** Deliveries that wait for an acknowledgement. */
  unacked = 0;
  /** For a stream, the sequence of the next event to read. */
  streamSequence: number;
  /** Stops watching whether the user may still read the queue. */
  stopWatchingAccess: () => void = () => undefined;
  /** With the test API: stops injected faults from disconnecting it. */
  stopListening: (() => void) | undefined;
  /** Set until a remote leader has accepted it. It has no credit meanwhile, and a refusal is noted here. */
  trial: { refusal?: BrokerError; reattachment?: Promise<void> } | undefined;
  /** Set while any other consumer may replace it as the single active one. */
  isYielding = false;
  readonly #start: StartDispatch;
  #brokerConsumer: BrokerConsumer | undefined;
  #credit = 0;
  /** The body bytes dispatched since credit was last granted. */
  #bytesTaken = 0;
  #due = false;
  #hasEnded = false;

  constructor(options: ConsumerOptions, channel: ConsumerChannel, start: StartDispatch) {
    this.options = options;
    this.channel = channel;
    this.#start = start;
    this.profile = {
      get prefetch(): number {
        return options.noAck ? 0 : Math.min(options.prefetch, channel.sharedPrefetch || Infinity);
      },
      unacknowledged: () => this.unacked,
      pause: () => {
        const reason = this.#hasEnded ? undefined : channel.pauseReason();
        return reason === undefined ? undefined : { reason };
      },
    };
    this.streamSequence = options.streamSequence;
    const tag = Buffer.from(options.tag, 'utf8');
    this.tagBytes = ownedCopy(Buffer.concat([Buffer.from([tag.length]), tag]));
  }

  /**
   * Lets the broker dispatch up to `credit` messages from now on. If dispatch is stopped, this
   * starts it and throws what `Broker.consume` throws. Call it only while the socket has room,
   * because it counts all earlier deliveries as written.
   */
  run(wanted: number): void {
    if (this.#hasEnded) return;
    const credit = this.trial === undefined ? wanted : 0;
    this.#due = false;
    const bytes = this.#bytesTaken;
    this.#bytesTaken = 0;
    if (this.#brokerConsumer === undefined) {
      this.#credit = Math.max(credit, 0);
      this.#brokerConsumer = this.#start(this, this.#credit);
      return;
    }
    const more = Math.max(credit - this.#credit, 0);
    if (more === 0 && bytes === 0) return;
    this.#credit += more;
    this.#brokerConsumer.grant(more, bytes);
  }

  get priority(): number {
    return this.isYielding ? Number.MIN_SAFE_INTEGER : this.options.priority;
  }

  /** The number of messages that the broker may still dispatch. */
  get credit(): number {
    return this.#credit;
  }

  /** The credit that its next refill will add. */
  get pendingCredit(): number {
    return this.trial === undefined ? Math.max(this.channel.creditFor(this) - this.#credit, 0) : 0;
  }

  /** Whether the broker is reading messages for it from the disk. */
  get isLoading(): boolean {
    return this.#brokerConsumer?.isLoading === true;
  }

  get isRegistered(): boolean {
    return this.#brokerConsumer !== undefined;
  }

  /** False while another consumer is the queue's single active consumer. */
  get active(): boolean {
    return this.#brokerConsumer?.active ?? !this.options.single;
  }

  /**
   * Takes its credit back until the next `run`. It stays registered, so that it keeps its place and hears of its queue's deletion. What is
   * on its way to a no-ack consumer could not be requeued, so that one stops unless it has a place to lose.
   */
  park(): void {
    const credit = this.#credit;
    if (credit <= 0) return;
    const { noAck, exclusive, single, queue } = this.options;
    if (queue.type === 'stream' || (noAck && !exclusive && !single)) {
      this.stop();
      return;
    }
    this.#credit = 0;
    this.#brokerConsumer?.grant(-credit);
  }

  /** Takes back the credit above `max`, which is positive. A queue with a length limit counts on its consumers' credit. */
  limitCredit(max: number): void {
    const { noAck, queue } = this.options;
    if (this.#credit <= max || noAck || queue.type === 'stream') return;
    const surplus = this.#credit - max;
    this.#credit = max;
    this.#brokerConsumer?.grant(-surplus);
  }

  stop(): void {
    this.#brokerConsumer?.cancel();
    this.#brokerConsumer = undefined;
    this.#credit = 0;
  }

  /** Ends the consumer permanently. */
  end(): void {
    this.#hasEnded = true;
    this.stop();
    this.stopWatchingAccess();
    this.stopListening?.();
  }

  /** Records that the broker dispatched `count` messages with `bytes` of bodies. */
  took(count: number, bytes: number): void {
    this.#credit -= count;
    this.#bytesTaken += bytes;
  }

  /**
   * Returns true on the first call since `run`. The caller then schedules a credit refill for the
   * end of the tick.
   */
  requestCredit(): boolean {
    if (this.#due) return false;
    this.#due = true;
    return true;
  }
}
