import { Slice, type Steps } from '../../../../base/slices.ts';
import type { Timer } from '../../../../base/clock.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { LogEvent, LogSubscription } from '../../../../core/log-types.ts';
import type { Consumer, Delivery } from '../../../../core/queue-types.ts';
import type { ChannelHost } from '../host.ts';
import type { ConsumerConnection } from '../../../../core/ports/observer.ts';
import type { ReadGrant } from '../../../../core/access/grants.ts';
import { subscribeToWholeLog } from '../../../kit/whole-logs.ts';

type Host = Pick<ChannelHost, 'placement' | 'clock'>;

export interface StreamReaderOptions {
  readonly grant: ReadGrant;
  readonly channel: ChannelName;
  readonly consumer?: string | undefined;
  readonly connection?: ConsumerConnection | undefined;
  readonly unacknowledged?: (() => number) | undefined;
  /** The first event to read. */
  readonly sequence: number;
  readonly credit: number;
  readonly creditBytes: number;
  readonly onDeliveries: (deliveries: readonly Delivery[]) => void;
  /** Called when the stream is gone or cannot be read. No deliveries follow. */
  readonly onCancel: (reason: BrokerError) => void;
}

/** The maximum number of events in one read. */
const READ_EVENTS_MAX = 64;
/** The pause before subscribing again to a log whose partition has moved. */
const REOPEN_MS = 200;

/**
 * Consumes a stream by reading its log from a given sequence, as fast as credit allows. It has the
 * interface of a queue consumer, so the channel treats both alike.
 */
export class StreamReader implements Consumer {
  readonly active = true;
  readonly #options: StreamReaderOptions;
  readonly #host: Host;
  readonly #slice = new Slice();
  #subscription: LogSubscription;
  /** The next event to read. */
  #sequence: number;
  #reopening: Timer | undefined;
  #credit: number;
  #creditBytes: number;
  #reading = false;
  #cancelled = false;

  /** Throws `not-found` when there is no such log, and `precondition` for a topic with several partitions. */
  constructor(host: Host, options: StreamReaderOptions) {
    this.#host = host;
    this.#options = options;
    this.#credit = options.credit;
    this.#creditBytes = options.creditBytes;
    this.#sequence = options.sequence;
    this.#subscription = this.#subscribe();
    this.#read();
  }

  grant(messages: number, bytes = 0): void {
    this.#credit += messages;
    this.#creditBytes += bytes;
    this.#read();
  }

  cancel(): void {
    this.#cancelled = true;
    this.#reopening?.cancel();
    this.#subscription.close();
  }

  #subscribe(): LogSubscription {
    const start = { from: 'sequence', sequence: this.#sequence } as const;
    const { channel, consumer, connection, unacknowledged } = this.#options;
    return subscribeToWholeLog(this.#options.grant, { channel, start, consumer, connection, unacknowledged });
  }

  /**
   * In a cluster, a subscription ends when its partition moves to another node, so this subscribes
   * again. Returns false outside a cluster.
   */
  #follow(): boolean {
    if (!this.#host.placement.isPartitioned) return false;
    this.#reading = true;
    this.#subscription.close();
    this.#reopening = this.#host.clock.after(REOPEN_MS, () => {
      try {
        this.#subscription = this.#subscribe();
      } catch (caught) {
        this.#onFailure(caught);
        return;
      }
      this.#reading = false;
      this.#read();
    });
    return true;
  }

  #read(): void {
    if (this.#reading || this.#cancelled || this.#credit <= 0 || this.#creditBytes <= 0) return;
    this.#reading = true;
    this.#subscription.next(Math.min(this.#credit, READ_EVENTS_MAX)).then(
      (events) => this.#slice.run(this.#deliver(events)),
      (caught: unknown) => this.#onFailure(caught),
    );
  }

  /** One event is one step, because a consumer's filter can make each of them costly. */
  *#deliver(events: readonly LogEvent[]): Steps {
    if (events.length === 0) {
      this.#reading = false;
      // An empty read means that the subscription was closed, because the broker is shutting down.
      if (!this.#cancelled) this.#follow();
      return;
    }
    for (const event of events) {
      yield;
      if (this.#cancelled) return;
      this.#sequence = event.sequence + 1;
      this.#credit--;
      this.#creditBytes -= event.message.body.length;
      this.#options.onDeliveries([deliveryOf(event)]);
    }
    this.#reading = false;
    this.#read();
  }

  #onFailure(caught: unknown): void {
    this.#reading = false;
    if (this.#cancelled) return;
    const error = BrokerError.from(caught);
    if (error.kind === 'unavailable' && this.#follow()) return;
    this.#cancelled = true;
    this.#options.onCancel(error);
  }
}

function deliveryOf({ channel, sequence, storedAt, message }: LogEvent): Delivery {
  return {
    channel,
    sequence,
    attempt: 1,
    message,
    enqueuedAt: storedAt,
    receiveCount: 1,
    redelivered: false,
    firstReceivedAt: storedAt,
    expiresAt: 0,
    delayedTo: 0,
    reRoutedFrom: '',
    maxReceiveCount: 0,
    leaseEndsAt: 0,
  };
}
