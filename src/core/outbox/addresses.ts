import { channelName, type ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import type { DeadLetterCopy } from '../dead-letter-types.ts';
import { BrokerError, NOT_ADMITTED } from '../errors.ts';
import type { LogService } from '../log/log-service.ts';
import type { OutgoingMessage } from '../message.ts';
import { mintedId } from '../message-codec.ts';
import type { EnqueueRecord } from '../records/records.ts';
import { CONTROLLER, type PeerPartitions, type Place } from '../ports/peer-partitions.ts';
import { setExtras } from '../queue/enqueue/enqueue-record.ts';
import { EnqueueWriter } from '../queue/enqueue/enqueue-writer.ts';
import { FORMS, type Form } from '../queue/enqueue/forms.ts';
import type { Queue } from '../queue/state/queue.ts';
import type {
  Address,
  Handling,
  PartedEvents,
  OutboxPort,
  OutboxAcceptance,
} from '../queue/enqueue/outbox-port.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import type { Acceptance } from '../queue/enqueue/acceptance.ts';
import type { QueueSettings, SendOutcome } from '../queue-types.ts';
import { sealed } from './outbox-messages.ts';
import type { Outboxes } from './outboxes.ts';
import { RemoteMessage } from './remote-message.ts';
import { dropsHead } from '../queue/state/bounds.ts';

/**
 * Uses the catalog to choose the outbox for each message. Messages for a channel that is placed on this
 * partition but not yet created wait in the partition's outbox to itself.
 */
export class Addresses implements OutboxPort {
  /** Collects the messages of the next send that go through an outbox. */
  refusable: RemoteMessage[] | undefined;
  readonly #core: CoreContext;
  readonly #peerPartitions: PeerPartitions;
  readonly #outboxes: Outboxes;
  readonly #logs: LogService;
  readonly #writer: EnqueueWriter;

  constructor(
    core: CoreContext,
    parts: { peerPartitions: PeerPartitions; outboxes: Outboxes; logs: LogService },
  ) {
    this.#core = core;
    this.#peerPartitions = parts.peerPartitions;
    this.#outboxes = parts.outboxes;
    this.#logs = parts.logs;
    this.#writer = new EnqueueWriter(core);
  }

  settingsOf(queue: ChannelName): QueueSettings | undefined {
    return this.#peerPartitions.queueAt(this.#peerPartitions.resolve(queue))?.settings;
  }

  hasLog(name: ChannelName): boolean {
    return this.#peerPartitions.logAt(this.#peerPartitions.resolve(name)) !== undefined;
  }

  isBeingDeleted(name: ChannelName): boolean {
    return this.#peerPartitions.isBeingDeleted?.(this.#peerPartitions.resolve(name)) === true;
  }

  isStale(): boolean {
    return this.#peerPartitions.isStale?.() === true;
  }

  requireHere(queue: ChannelName, log: ChannelName | undefined): void {
    const peerPartitions = this.#peerPartitions;
    const places = [
      peerPartitions.queueAt(peerPartitions.resolve(queue)),
      log === undefined ? undefined : peerPartitions.logAt(peerPartitions.resolve(log)),
    ];
    if (places.some((place) => place !== undefined && place.partition !== peerPartitions.partition))
      throw new BrokerError(
        'precondition',
        `Cannot rewind queue '${queue}': the queue and its log must be on the same partition`,
      );
  }

  /** Whether the queue with this real name, or the queue of this message group, exists on this partition. */
  isMade(queue: ChannelName): boolean {
    const { directory } = this.#core.queues;
    return directory.byName.has(queue) || directory.groupedQueueOf(queue) !== undefined;
  }

  /** Whether the queue that a send was bound to is gone. */
  isDeleted({ to, incarnation }: Pick<Address, 'to' | 'incarnation'>): boolean {
    const place = this.#peerPartitions.queueAt(to);
    return place === undefined || place.incarnation !== incarnation;
  }

  #isHere(queue: ChannelName, partition: number): boolean {
    return partition === this.#peerPartitions.partition && this.isMade(queue);
  }

  /** Validates the name here, while the sender can still be given the error. */
  #address(to: ChannelName, partition: number): Address {
    return { to: channelName(to), outbox: this.#outboxes.queueFor(partition) };
  }

  /**
   * A send uses a current catalog, so it is bound to that incarnation of the channel. Dead letters are not,
   * because their catalog may be stale and they would be lost if that incarnation were gone.
   */
  #addressAt(to: ChannelName, { partition, incarnation }: Place, isSent: boolean): Address {
    return { ...this.#address(to, partition), incarnation: isSent ? incarnation : undefined };
  }

  /**
   * Throws `unavailable` if the outbox is full. Uncommitted messages do not count, because the backlog limit bounds them.
   * While there is any room, a batch of any size fits.
   */
  #refuseWhenFull(outbox: Queue, form: Form): void {
    if (form.outbox === 'applies' && outbox.ready >= this.#core.limits.outboxMessagesMax)
      throw new BrokerError(
        'unavailable',
        'Too many messages are waiting to be forwarded to another partition. Try again later',
        NOT_ADMITTED,
      );
  }

  sortMessages(messages: readonly OutgoingMessage[], outcomes: SendOutcome[], admitted: AdmittedBatch): void {
    const { form } = admitted;
    let name: ChannelName | undefined;
    let place: ReturnType<Addresses['forSend']>;
    // Take the list now, because a consumer that this send wakes may start another send.
    const { refusable } = this;
    this.refusable = undefined;
    messages.forEach((message, i) => {
      if (message.channel !== name) place = this.forSend(message.channel, form);
      name = message.channel;
      if (place instanceof BrokerError) outcomes[i] = { ok: false, error: place };
      else if (place !== undefined) {
        // Refuse a lossless transfer while earlier messages are overdue. The room that its sender saw does not include them.
        if (
          form.room === 'lossless' &&
          dropsHead(place.settings) &&
          this.#outboxes.isOverdue(place.address.outbox)
        )
          throw new BrokerError('unavailable', "Earlier messages have yet to reach the target's partition");
        const remote = new RemoteMessage(this, place, message, admitted);
        refusable?.push(remote);
        outcomes[i] = remote;
      }
    });
  }

  forSend(
    queue: ChannelName,
    form: Form,
  ): { address: Address; settings: QueueSettings } | BrokerError | undefined {
    const real = this.#peerPartitions.resolve(queue);
    const place = this.#peerPartitions.queueAt(real);
    if (place === undefined || this.#isHere(real, place.partition)) return undefined;
    this.#refuseWhenFull(this.#outboxes.queueFor(place.partition), form);
    try {
      return { address: this.#addressAt(real, place, true), settings: place.settings };
    } catch (caught) {
      return BrokerError.from(caught);
    }
  }

  isRemote(outcome: Acceptance): outcome is OutboxAcceptance {
    return outcome instanceof RemoteMessage;
  }

  sortEvents(events: readonly OutgoingMessage[], form: Form): PartedEvents | undefined {
    let name: ChannelName | undefined;
    let address: Address | undefined;
    const away = new Map<number, Address>();
    events.forEach(({ channel }, i) => {
      if (channel !== name) address = this.forEvent(channel, isSent(form));
      name = channel;
      if (address === undefined) return;
      this.#refuseWhenFull(address.outbox, form);
      away.set(i, address);
    });
    if (away.size === 0) return undefined;
    return {
      here: events.filter((_, i) => !away.has(i)),
      write: (outboxMessages, results) => {
        const storedAt = this.#core.clock.now();
        for (const [i, to] of away) {
          const event = events[i] as OutgoingMessage;
          const enqueued = this.enter(to, { provenance: event.provenance }, storedAt);
          const slot = this.#writer.store(to.outbox, enqueued, event);
          setExtras(this.#core, slot, enqueued);
          outboxMessages.slots.push(slot);
          outboxMessages.queues.push(to.outbox);
          const id = event.id ?? mintedId(to.outbox.groupedQueue.mintId, enqueued.sequence);
          results.splice(i, 0, { sequence: 0, id, storedAt });
        }
      },
    };
  }

  forEvent(log: ChannelName, isSent: boolean): Address | undefined {
    const real = this.#peerPartitions.resolve(log);
    const place = this.#peerPartitions.logAt(real);
    if (place === undefined) return undefined;
    if (place.partition === this.#peerPartitions.partition && this.#logs.byName.has(real)) return undefined;
    return { ...this.#addressAt(real, place, isSent), toLog: true };
  }

  forMove(queue: ChannelName, { missingTarget }: Pick<Form, 'missingTarget'>): Address | undefined {
    const createMissing = missingTarget === 'create';
    const real = this.#peerPartitions.resolve(queue);
    const partition = this.#peerPartitions.queueAt(real)?.partition;
    if (partition === undefined) {
      if (!createMissing) throw new BrokerError('not-found', `Queue '${queue}' does not exist`);
      return { ...this.#address(real, CONTROLLER), createMissing };
    }
    if (partition !== this.#peerPartitions.partition) return this.#address(real, partition);
    if (!this.isMade(real))
      return { ...this.#address(real, partition), createMissing: createMissing || undefined };
    // Do not overtake messages that entered the outbox before the queue was created.
    return this.#outboxes.hasOutboxMessagesFor(partition) ? this.#address(real, partition) : undefined;
  }

  afterDeletion(queue: ChannelName): Address | undefined {
    if (!this.isBeingDeleted(queue)) return undefined;
    const real = this.#peerPartitions.resolve(queue);
    const place = this.#peerPartitions.queueAt(real);
    return place === undefined ? undefined : { ...this.#address(real, place.partition), createMissing: true };
  }

  forDeadLetter({ channel, toLog }: DeadLetterCopy): Address | undefined {
    if (toLog !== true) return this.afterDeletion(channel) ?? this.forMove(channel, FORMS['dead-letter']);
    const { partition } = this.#peerPartitions;
    const mustWait = this.isBeingDeleted(channel) || this.#outboxes.hasOutboxMessagesFor(partition);
    const real = this.#peerPartitions.resolve(channel);
    return (
      this.forEvent(channel, false) ?? (mustWait ? { ...this.#address(real, partition), toLog } : undefined)
    );
  }

  forCopies(queue: ChannelName, form: Form): Address | undefined {
    const real = this.#peerPartitions.resolve(queue);
    const place = this.#peerPartitions.queueAt(real);
    if (place === undefined || this.#isHere(real, place.partition)) return undefined;
    const address = this.#addressAt(real, place, isSent(form));
    this.#refuseWhenFull(address.outbox, form);
    return address;
  }

  within(address: Address, channel: ChannelName): Address {
    const to = this.#peerPartitions.resolve(channel);
    return to === address.to ? address : { ...address, to: channelName(to) };
  }

  enter(address: Address, handling: Handling, at: number): EnqueueRecord {
    return this.#outboxes.enter(address.outbox, { envelope: sealed(address, handling), at, aside: false });
  }

  enterDeferred(address: Address, handling: Handling, at: number): EnqueueRecord {
    return this.#outboxes.enter(address.outbox, { envelope: sealed(address, handling), at, aside: true });
  }

  doubt(outbox: Queue): void {
    this.#outboxes.doubt(outbox);
  }
}

/**
 * Whether the messages come from a sender, who has used a current catalog. That is so for every form that a full outbox can
 * refuse.
 */
function isSent({ outbox }: Form): boolean {
  return outbox === 'applies';
}
