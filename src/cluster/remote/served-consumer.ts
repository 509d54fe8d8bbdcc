import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { BrokerError } from '../../core/errors.ts';
import type { Consumer, Delivery, LeaseToken, Receiver } from '../../core/queue-types.ts';
import {
  beginsActive,
  HAND_OVER_MS_MAX,
  NotHere,
  type ConsumerPlace,
  type Partition,
} from '../partitions/partition.ts';
import { viewOf } from './answer-codec.ts';
import { PARTITION_LIMITS } from './limits.ts';
import { forCaller } from './link.ts';
import { Tell, type SessionWriter } from './protocol.ts';
import { writeError } from './values.ts';
import type { ByteWriter } from '../../base/bytes.ts';

/** The part of a `ConsumeRequest` that is sent to the partition's leader. */
export interface RemoteConsumeRequest extends Receiver {
  readonly channel: ChannelName;
  readonly profile: { readonly prefetch: number };
  readonly leaseMs: number;
  readonly credit: number;
  readonly creditBytes: number;
  readonly priority: number;
  readonly exclusive: boolean;
  readonly single: boolean;
  readonly takesOver?: boolean | undefined;
  readonly rejoinsLast?: boolean | undefined;
  readonly perSubChannelMax: number;
  readonly selectorSource?: string | undefined;
  readonly isAckedOnArrival?: boolean | undefined;
  readonly place?: ConsumerPlace | undefined;
  /** `ConsumeRequest.early`, under the name that it has between nodes. */
  readonly keepsEntries?: boolean | undefined;
}

export interface ConsumerHost {
  readonly partition: Partition;
  readonly out: SessionWriter;
  readonly consumers: Map<number, ServedConsumer>;
  readonly clock: Clock;
  readonly log: Log;
  writeDeliveries(w: ByteWriter, deliveries: readonly Delivery[]): void;
  /** Requeues deliveries that cannot be sent to the other node after all. */
  requeue(tokens: readonly LeaseToken[]): void;
}

/** A remote consumer's credit. The core gets at most one window of it at a time. */
class Credit {
  readonly #window: number;
  #kept: number;
  #passed = 0;

  constructor(credit: number, window: number) {
    this.#kept = credit;
    this.#window = window;
  }

  /** The credit that has not been granted to the core yet. */
  get kept(): number {
    return this.#kept;
  }

  add(more: number): void {
    this.#kept += more;
  }

  spend(used: number): void {
    this.#passed -= used;
  }

  /** Gives up all credit. Returns what the core must take back, as a negative number. */
  recall(): number {
    const passed = this.#passed;
    this.#kept = this.#passed = 0;
    return -passed;
  }

  /** Returns the credit to grant to the core now. */
  pass(): number {
    const more = Math.min(this.#kept, this.#window - this.#passed);
    this.#kept -= more;
    this.#passed += more;
    return more;
  }
}

/**
 * The leader's proxy for a consumer on another node. It grants no credit while the link is congested, so messages stay
 * in their queue instead of filling the link's buffer.
 */
export class ServedConsumer {
  /** See `ConsumerPlace.id`. */
  readonly placeId: number | undefined;
  #host: ConsumerHost;
  #id: number;
  readonly #messages: Credit;
  readonly #bytes: Credit;
  #consumer: Consumer | undefined;
  #isActive: boolean;
  #activePoll: Timer | undefined;
  #waitsForLink = false;
  #requeued: Promise<unknown> | undefined;
  #isCancelled = false;
  #returned: Promise<unknown> | undefined;

  constructor(host: ConsumerHost, id: number, request: RemoteConsumeRequest) {
    this.#host = host;
    this.#id = id;
    this.#messages = new Credit(request.credit, PARTITION_LIMITS.windowMessages);
    this.#bytes = new Credit(request.creditBytes, PARTITION_LIMITS.windowBytes);
    this.placeId = request.place?.id;
    this.#isActive = beginsActive(request);
    host.consumers.set(id, this);
    const { leaseMs, keepsEntries = false, ...rest } = request;
    const hasRoom = !host.out.session.isCongested;
    try {
      this.#consumer = host.partition.consume({
        ...rest,
        early: keepsEntries,
        dispatchMode: { kind: 'lease', leaseMs },
        credit: hasRoom ? this.#messages.pass() : 0,
        creditBytes: hasRoom ? this.#bytes.pass() : 0,
        pendingCredit: () => Math.max(this.#messages.kept, 0),
        onDeliveries: (deliveries, entry) => this.#deliver(deliveries, entry),
        onCancel: (reason) => this.#refuse(reason),
        whenReturned: () => this.#returned && within(host.clock, HAND_OVER_MS_MAX, this.#returned),
      });
    } catch (caught) {
      this.#refuse(forCaller(caught, host.log));
    }
    this.#passCredit();
    if (request.single) this.#watchActive();
  }

  grant(messages: number, bytes: number): void {
    this.#messages.add(messages);
    this.#bytes.add(bytes);
    this.#passCredit();
  }

  /** Stops deliveries because the consumer's link is broken. The consumer keeps its place until `resume`. */
  suspend(): void {
    this.#consumer?.grant(this.#messages.recall(), this.#bytes.recall());
  }

  /**
   * Moves the consumer to its node's new attachment. It gets no message until `requeued` resolves, when the deliveries that
   * never reached it are back in the queue.
   */
  resume(host: ConsumerHost, id: number, request: RemoteConsumeRequest, requeued: Promise<unknown>): void {
    this.#host.consumers.delete(this.#id);
    this.#host = host;
    this.#id = id;
    this.#isActive = beginsActive(request);
    this.#waitsForLink = false;
    this.#requeued = requeued;
    host.consumers.set(id, this);
    this.grant(request.credit, request.creditBytes);
    void requeued.then(() => {
      if (this.#requeued === requeued) this.#requeued = undefined;
      this.#passCredit();
    });
  }

  /** `returned` resolves when the consumer's messages are back in the queue. Undefined if nobody will say when they are. */
  cancel(returned: Promise<unknown> | undefined): void {
    this.#isCancelled = true;
    this.#returned = returned;
    this.#host.consumers.delete(this.#id);
    this.#activePoll?.cancel();
    this.#consumer?.cancel();
  }

  #refuse(reason: BrokerError): void {
    if (this.#isCancelled) return;
    if (reason instanceof NotHere) this.#reportActive();
    this.cancel(undefined);
    writeError(this.#host.out.begin(Tell.cancelled, this.#id), reason);
    this.#host.out.end();
  }

  #deliver(deliveries: readonly Delivery[], entry: Uint8Array | undefined): void {
    const host = this.#host;
    if (this.#isCancelled) {
      host.requeue(deliveries);
      return;
    }
    this.#reportActive();
    let bytes = 0;
    try {
      for (const { message } of deliveries) bytes += viewOf(message).bodyBytes;
      const w = host.out.begin(Tell.deliveries, this.#id);
      host.writeDeliveries(w, deliveries);
      if (entry !== undefined) w.block(entry);
      host.out.end();
    } catch (caught) {
      this.#refuse(forCaller(caught, host.log));
      host.requeue(deliveries);
      return;
    }
    this.#messages.spend(deliveries.length);
    this.#bytes.spend(bytes);
    this.#passCredit();
  }

  #passCredit(): void {
    if (
      this.#isCancelled ||
      this.#waitsForLink ||
      this.#requeued !== undefined ||
      this.#consumer === undefined
    )
      return;
    const { session } = this.#host.out;
    if (session.isCongested) {
      this.#waitsForLink = true;
      session.whenUncongested(() => {
        this.#waitsForLink = false;
        this.#passCredit();
      });
      return;
    }
    const messages = this.#messages.pass();
    const bytes = this.#bytes.pass();
    if (messages !== 0 || bytes !== 0) this.#consumer.grant(messages, bytes);
  }

  #watchActive(): void {
    if (this.#isCancelled) return;
    this.#reportActive();
    this.#activePoll = this.#host.clock.after(PARTITION_LIMITS.activePollMs, () => this.#watchActive());
  }

  #reportActive(): void {
    if (this.#consumer === undefined || this.#consumer.active === this.#isActive) return;
    this.#isActive = !this.#isActive;
    this.#host.out.begin(Tell.active, this.#id).u8(this.#isActive ? 1 : 0);
    this.#host.out.end();
  }
}
