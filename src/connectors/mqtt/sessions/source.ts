import type { Holder } from '../../../base/memory/holder.ts';
import type { Drop } from '../../../core/drop-reasons.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type {
  Consumer,
  Delivery,
  MessageSelector,
  Settlement,
  SettleReport,
} from '../../../core/queue-types.ts';
import { copyOf, type Copy } from '../messages/message.ts';
import { optionsFor, type Subscription } from '../publishing/subscriber.ts';
import type { Qos } from '../wire/packets.ts';
import type { Claims } from './claims.ts';
import { requeue, type Nack } from '../../../core/lease-ends.ts';
import { NO_OUTPUT, type OutputPosition } from '../../../base/memory/output-progress.ts';
import { byCauseOfClose } from '../../../transport/net/close-cause.ts';
import type { Timer } from '../../../base/clock.ts';

/** A queue from which a connection gets messages. */
export interface SourceOptions {
  readonly channel: ChannelName;
  /** It applies the test API's faults. */
  readonly broker: Pick<Broker, 'consume' | 'settle'>;
  /** 0: until the connection ends. */
  readonly leaseMs: number;
  /** For messages of other protocols. */
  readonly topic: string;
  /** Absent for the session's own queue, whose copies have their subscriptions' options. */
  readonly subscription?: Subscription;
  /** Only for a shared subscription's queue. It is absent for a queue of KubeMQ's mapping, whose messages all get `topic`. */
  readonly claims?: Claims;
  readonly selector?: MessageSelector;
}

/** A delivery that the client has not acknowledged. */
export interface Pending {
  readonly source: Source;
  readonly delivery: Delivery;
  readonly copy: Copy;
  readonly qos: Qos;
  /** Its acknowledgement is part of a write that has begun. */
  isSettling: boolean;
  /** The `count` of the link's `publishes` when it was sent. */
  publishesBefore: number;
  /** When the connection got it, by this node's clock. */
  readonly leasedAt: number;
  /** Set when it is sent. */
  position: OutputPosition;
}

/** Consumes one queue. The acknowledgements of one tick are settled together, and only then does the queue send more. */
export class Source {
  options: SourceOptions;
  readonly #onError: (error: unknown) => void;
  readonly #memory: Holder;
  consumer: Consumer | undefined;
  /** Ends the wait of its deliveries that the connection has no room for. */
  waitLimit: Timer | undefined;
  /** Runs while deliveries with a deadline may be in the connection's buffers. */
  outputCheck: Timer | undefined;
  #acked: Pending[] = [];

  constructor(options: SourceOptions, memory: Holder, onError: (error: unknown) => void) {
    this.options = options;
    this.#memory = memory;
    this.#onError = onError;
  }

  /** Gives a delivery the options of its subscription, and charges it to the connection until it is settled. */
  hold(delivery: Delivery, leasedAt: number): Pending {
    const { subscription, claims, topic } = this.options;
    let copy = copyOf(delivery.message, topic);
    if (subscription !== undefined) copy = { ...copy, ...optionsFor(copy, subscription) };
    if (subscription !== undefined && claims === undefined) copy = { ...copy, topic, qos: subscription.qos };
    this.#memory.charge('unsettled', copy.payload.length);
    return {
      source: this,
      delivery,
      copy,
      qos: copy.qos,
      leasedAt,
      isSettling: false,
      publishesBefore: 0,
      position: NO_OUTPUT,
    };
  }

  ack(pending: Pending): void {
    if (this.#acked.push(pending) === 1) queueMicrotask(() => this.flush());
  }

  flush(): void {
    const acked = this.#acked;
    this.#acked = [];
    this.#settle(acked, { kind: 'ack' });
  }

  drop(pending: Pending, drop: Drop): void {
    this.#settle([pending], { kind: 'ack' }, { event: 'dropped', ...drop });
  }

  /** The next delivery of an `unsent` message does not get the DUP flag. */
  release(pendings: readonly Pending[], nack: Nack, reason: string): void {
    this.#settle(pendings, nack, { reason });
  }

  /** Call it just before a delivery is written. */
  onSending(pending: Pending): void {
    pending.position = this.#memory.output.next();
  }

  /** Whether it is an unsettled delivery of this queue that has not begun to leave the broker. */
  isBuffered({ source, isSettling, position }: Pending): boolean {
    return source === this && !isSettling && !this.#memory.output.hasBegun(position);
  }

  /** Requeues what was sent over a connection that has closed. */
  abandon(pendings: readonly Pending[]): void {
    this.outputCheck?.cancel();
    for (const [cause, group] of byCauseOfClose(this.#memory, pendings))
      this.release(group, requeue(cause), 'the connection closed');
  }

  /** For deliveries that have left the queue. */
  onRemoved(pendings: readonly Pending[]): void {
    const { claims, channel } = this.options;
    if (claims !== undefined) for (const { delivery } of pendings) claims.remove(channel, delivery.sequence);
    this.#grant(pendings);
  }

  /** Gives the queue the credit of deliveries that the connection no longer holds. */
  #grant(pendings: readonly Pending[]): void {
    let bytes = 0;
    for (const { copy } of pendings) bytes += copy.payload.length;
    this.#memory.release('unsettled', bytes);
    this.consumer?.grant(pendings.length, bytes);
  }

  cancel(): void {
    this.consumer?.cancel();
    this.consumer = undefined;
  }

  #settle(pendings: readonly Pending[], settlement: Settlement, report?: SettleReport): void {
    if (pendings.length === 0) return;
    const settle = async (): Promise<unknown> =>
      this.options.broker.settle({ tokens: pendings.map(({ delivery }) => delivery), settlement, report });
    settle().then(
      () => (settlement.kind === 'ack' ? this.onRemoved(pendings) : this.#grant(pendings)),
      (error: unknown) => {
        this.#onError(error);
        if (settlement.kind === 'ack')
          this.release(pendings, requeue('unconfirmed'), 'its acknowledgement failed');
      },
    );
  }
}
