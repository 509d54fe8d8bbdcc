import { realTime } from '../../../base/clock.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import type { Delivery, LeaseToken, Settlement } from '../../../core/queue-types.ts';
import type { DeliveryState } from '../../../transport/amqp10/delivery-state.ts';
import type { OutgoingDelivery, OutgoingLink, Sender } from '../../../transport/amqp10/dialect.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { requeueUnsettled } from '../queues/requeue.ts';
import { encode, fromNative } from './messages.ts';
import { endReceiver, type Peer } from './peer.ts';
import { requeue } from '../../../core/lease-ends.ts';
import { byCauseOfClose } from '../../../transport/net/close-cause.ts';
import { holderOf, type Holder } from '../../../base/memory/holder.ts';
import type { OutputPosition } from '../../../base/memory/output-progress.ts';
import { readableQueue } from '../queues/queue-names.ts';

const RECEIVE = { messagesMax: 256, bytesMax: 1024 * 1024, waitMs: 60_000 } as const;
const ACK: Settlement = { kind: 'ack' };
const REQUEUE: Settlement = { kind: 'nack', to: 'tail', cause: 'returned', counting: 'every-return' };
/** The client has accepted the message too late. */
const TOO_LATE: Settlement = { kind: 'nack', to: 'tail', cause: 'unconfirmed' };
const PUT_BACK: Settlement = requeue('unsent');

interface Sent extends LeaseToken {
  readonly position: OutputPosition;
}

/** A link on which the client receives from a queue. A delivery stays with the link until it is settled or the link ends. */
export class QueueLink {
  readonly #peer: Peer;
  readonly #link: OutgoingLink;
  readonly #channel: ChannelName;
  readonly #sender: Sender<Sent> | undefined;
  readonly #isSettled: boolean;
  readonly #memory: Holder;
  /** The settlements of this tick. */
  readonly #settling = new Map<Settlement, LeaseToken[]>();
  #wait = new AbortController();
  #isWaiting = false;
  #isPumping = false;
  #unsettled = 0;

  constructor(peer: Peer, link: OutgoingLink, channel: ChannelName) {
    this.#peer = peer;
    this.#link = link;
    this.#channel = channel;
    this.#memory = holderOf(peer.metadata.connection?.());
    this.#isSettled = link.request.senderSettleMode === 'settled';
    this.#sender = link.accept<Sent>(
      { senderSettleMode: this.#isSettled ? 'settled' : 'unsettled' },
      {
        flow: () => this.#onFlow(),
        disposition: (delivery, state) => this.#onDisposition(delivery, state),
        abandoned: (deliveries) => {
          if (!this.#isSettled) this.#abandon(deliveries);
        },
      },
    );
    link.onEnd(() => {
      this.#wait.abort();
      peer.consuming.held -= this.#unsettled;
    });
  }

  get #room(): number {
    const { config, service, consuming } = this.#peer;
    if (service.sessions.draining || consuming.phase !== 'open') return 0;
    return Math.min(this.#sender?.credit ?? 0, config.maxUnsettledPerLink - this.#unsettled);
  }

  #onFlow(): void {
    const sender = this.#sender;
    if (sender === undefined) return;
    if (this.#isWaiting && (sender.isDraining || sender.credit === 0)) this.#wait.abort();
    if (this.#isPumping) return;
    this.#isPumping = true;
    const pumping = this.#pump(sender).catch((caught: unknown) => {
      if (caught instanceof InjectedFault)
        requeueUnsettled(this.#peer.service, caught.deliveries, 'unconfirmed');
      if (!this.#link.isEnded) endReceiver(this.#peer, this.#link, caught);
    });
    this.#peer.service.sessions.supervise(pumping);
  }

  async #pump(sender: Sender<Sent>): Promise<void> {
    const clock = realTime(this.#peer.service.clock);
    while (this.#room > 0 && !sender.isBlocked) {
      const { isDraining } = sender;
      if (this.#wait.signal.aborted) this.#wait = new AbortController();
      const { signal } = this.#wait;
      const startedAt = clock.now();
      this.#isWaiting = !isDraining;
      const deliveries = await this.#peer.service.broker.receive({
        channel: readableQueue(this.#peer.service, this.#channel),
        max: Math.min(this.#room, RECEIVE.messagesMax),
        maxBytes: RECEIVE.bytesMax,
        waitMs: isDraining ? 0 : RECEIVE.waitMs,
        dispatchMode: { kind: 'lease', leaseMs: 0 },
        createMissing: true,
        signal,
      });
      this.#isWaiting = false;
      this.#send(sender, deliveries);
      if (deliveries.length > 0 || signal.aborted) continue;
      if (isDraining) sender.finishDrain();
      // A partition that is changing its leader ends waits early, and must not be asked again at once.
      else if (clock.now() - startedAt < NATIVE_LIMITS.followAgainMs)
        await new Promise<void>((resolve) => clock.after(NATIVE_LIMITS.followAgainMs, resolve));
    }
    if (this.#room <= 0) sender.finishDrain();
    this.#isPumping = false;
  }

  #send(sender: Sender<Sent>, deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) {
      // The client may have taken credit back, or closed the link, while the receive was under way.
      if (this.#room <= 0) {
        this.#settle(delivery, PUT_BACK);
        continue;
      }
      const message = fromNative(delivery.message, delivery.message.id);
      const deliveryCount = delivery.receiveCount - 1;
      const header = { ...message.header, deliveryCount, firstAcquirer: deliveryCount === 0 };
      // The delivery itself would keep its body in memory until it is settled.
      const { channel, sequence, attempt } = delivery;
      const context = { channel, sequence, attempt, position: this.#memory.output.next() };
      sender.send(encode({ ...message, header }), { context });
      this.#peer.service.counters.messages_delivered++;
      if (this.#isSettled) this.#settle(delivery, ACK);
      else this.#countUnsettled(1);
    }
  }

  /** As in KubeMQ, a rejected message is removed, and so is one that is settled without an outcome. */
  #onDisposition(delivery: OutgoingDelivery<Sent>, state: DeliveryState | undefined): void {
    if (state?.kind === 'received' && !delivery.isSettled) return;
    const isRemoved = state === undefined || state.kind === 'accepted' || state.kind === 'rejected';
    const { consuming, config } = this.#peer;
    // Once the connection closes, a copy that the client has sent on another may no longer be stored.
    this.#settle(delivery.context, !isRemoved ? REQUEUE : consuming.phase === 'closing' ? TOO_LATE : ACK);
    consuming.hasSettled = true;
    this.#peer.service.counters.messages_settled++;
    delivery.settle(state);
    if (this.#unsettled === config.maxUnsettledPerLink) queueMicrotask(() => this.#onFlow());
    this.#countUnsettled(-1);
  }

  #abandon(deliveries: readonly OutgoingDelivery<Sent>[]): void {
    const { service } = this.#peer;
    const sent = deliveries.flatMap(({ isSent, context }) => (isSent ? context : []));
    const unsent = deliveries.flatMap(({ isSent, context }) => (isSent ? [] : context));
    requeueUnsettled(service, unsent, 'unsent');
    for (const [cause, group] of byCauseOfClose(this.#memory, sent)) requeueUnsettled(service, group, cause);
  }

  #countUnsettled(change: number): void {
    this.#unsettled += change;
    this.#peer.consuming.held += change;
  }

  #settle(delivery: LeaseToken, settlement: Settlement): void {
    if (this.#settling.size === 0) queueMicrotask(() => this.#flush());
    this.#settling.getOrInsert(settlement, []).push(delivery);
  }

  #flush(): void {
    const { service } = this.#peer;
    for (const [settlement, tokens] of this.#settling) {
      const broker = settlement === PUT_BACK ? service.ownBroker : service.broker;
      const settling = broker.settle({ tokens, settlement }).then(
        () => undefined,
        (caught: unknown) => {
          // These leases never expire, so a settlement that has failed must release them.
          requeueUnsettled(service, tokens, 'unconfirmed');
          endReceiver(this.#peer, this.#link, caught);
        },
      );
      service.sessions.supervise(settling);
    }
    this.#settling.clear();
  }
}
