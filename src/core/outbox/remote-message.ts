import { isInternalSubscriptionName, type ChannelName } from '../channel-name.ts';
import type { OutgoingMessage } from '../message.ts';
import { mintedId } from '../message-codec.ts';
import type { EnqueueRecord } from '../records/records.ts';
import { isLimited } from '../queue/state/bounds.ts';
import type { Address, OutboxPort, OutboxAcceptance } from '../queue/enqueue/outbox-port.ts';
import type { Form } from '../queue/enqueue/forms.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import type { Origin } from '../queue/enqueue/landing.ts';
import { Acceptance } from '../queue/enqueue/acceptance.ts';
import type { QueueSettings } from '../queue-types.ts';
import { arrivalTerms, type ArrivalTarget } from '../queue/enqueue/arrival-terms.ts';

/** A sent message that goes through an outbox. Its sequence stays 0, and its times are its target queue's. */
export class RemoteMessage extends Acceptance implements OutboxAcceptance {
  readonly #outboxPort: OutboxPort;
  readonly address: Address;
  readonly #settings: QueueSettings;
  readonly #message: OutgoingMessage;
  readonly #form: Form;
  /** Its number in the outbox. */
  number = 0;

  constructor(
    outboxPort: OutboxPort,
    place: { address: Address; settings: QueueSettings },
    message: OutgoingMessage,
    { form }: AdmittedBatch,
  ) {
    super(place.address.outbox, message);
    this.#outboxPort = outboxPort;
    this.address = place.address;
    this.#settings = place.settings;
    this.#message = message;
    this.#form = form;
  }

  get origin(): Origin {
    return 'sender';
  }

  override get channel(): ChannelName {
    return this.address.to;
  }

  override get id(): string {
    return this.#message.id ?? this.original?.id ?? mintedId(this.queue.groupedQueue.mintId, this.number);
  }

  /** Whether its sender waits for a queue that enforces its limit by refusing messages. */
  get mayBeRefused(): boolean {
    return (
      this.#form.remoteRoom === 'applies' &&
      this.#isRefusable &&
      this.#settings.overflow !== 'drop-head' &&
      isLimited(this.#settings)
    );
  }

  get #isRefusable(): boolean {
    const { room, remoteRoom } = this.#form;
    return remoteRoom !== 'skip' && !(room === 'except-routes' && isInternalSubscriptionName(this.channel));
  }

  enter(now: number): EnqueueRecord {
    const { policy, priority, dedupId, provenance } = this.#message;
    const refusable = this.#isRefusable || undefined;
    return this.#outboxPort.enter(this.address, { policy, priority, dedupId, refusable, provenance }, now);
  }

  override accept({ sequence, enqueuedAt }: EnqueueRecord): void {
    const { delayedTo, expiresAt } = arrivalTerms(this.#target(), this.#message, enqueuedAt, undefined);
    this.number = sequence;
    this.enqueuedAt = enqueuedAt;
    this.delayedTo = delayedTo;
    this.expiresAt = expiresAt;
  }

  /** Its queue, as far as the catalog knows it. */
  #target(): ArrivalTarget {
    const { subChannels, subChannelMarks, groupKey } = this.#settings;
    const isGrouped = groupKey !== undefined || subChannelMarks.some((mark) => this.channel.includes(mark));
    return { isOrdered: isGrouped && subChannels !== 'fair', groupedQueue: { settings: this.#settings } };
  }
}
