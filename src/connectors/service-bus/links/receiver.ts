import { realTime, type Timer } from '../../../base/clock.ts';
import { InjectedFault } from '../../../core/ports/faults.ts';
import type { Delivery, LeaseToken, MessageSelector, Settlement } from '../../../core/queue-types.ts';
import type { AttachAnswer, OutgoingLink, Sender } from '../../../transport/amqp10/dialect.ts';
import { pause } from '../../kit/delivery/pause.ts';
import type { Peer } from '../session/peer.ts';
import { isKind } from '../session/refusals.ts';
import { Dispositions, type Locked } from './dispositions.ts';
import type { Endpoint } from './endpoint.ts';
import { LockTokens } from './lock-tokens.ts';
import { lockedUntilOf, present } from './present.ts';
import type { SessionLock } from './session-lock.ts';
import { requeue } from '../../../core/lease-ends.ts';

const RECEIVE = { messagesMax: 500, bytesMax: 512 * 1024, waitMs: 20_000 } as const;
/** A partition that is changing its leader ends waits early, and must not be asked again at once. */
const ASK_AGAIN_MS = 250;
/** How long a drain waits for another node. The JavaScript SDK closes its link after 200 ms, which would end a session's lock. */
const DRAIN_MS = 100;
/** A receive-and-delete link leases a message until it is written, so that one that is never written is not lost. */
const WRITE_LEASE_MS = 300_000;
/**
 * A link forgets its oldest deliveries beyond this number, so that locks which expire or are settled through the management node
 * do not stall it. It is below the transport's limit. The tokens of those deliveries stay valid.
 */
const UNSETTLED_MAX = 50_000;
/** The SDKs take a delivery tag for a lock token, which a deleted message does not have. */
const NO_TAG = Buffer.alloc(0);
const MERGED_SETTLEMENTS =
  'A JavaScript Service Bus client settles several messages at once and does not only complete them. Its library rhea can then give a message ' +
  "its neighbour's outcome, which loses messages. Await setImmediate() before you abandon, defer, dead-letter or throw";

/** A link on which the client receives. It takes messages from the core as the client's credit allows. */
export class Receiver {
  readonly #peer: Peer;
  readonly #link: OutgoingLink;
  readonly #endpoint: Endpoint;
  readonly #session: SessionLock | undefined;
  readonly #deletes: boolean;
  readonly #tokens: LockTokens;
  readonly #dispositions: Dispositions;
  /** In order. With peek-lock, those that the client has not settled; otherwise those that are not written yet. */
  readonly #open = new Set<Locked>();
  /** The link's own settlements. */
  #settled: Promise<unknown> = Promise.resolve();
  #sender: Sender<LeaseToken> | undefined;
  #selector: MessageSelector | undefined;
  #wait = new AbortController();
  #isWaiting = false;
  /** Whether the client has abandoned, deferred or dead-lettered a message. */
  #hasOtherOutcomes = false;
  #pump: Promise<void> | undefined;
  #drainTimer: Timer | undefined;

  constructor(peer: Peer, link: OutgoingLink, endpoint: Endpoint, session: SessionLock | undefined) {
    this.#peer = peer;
    this.#link = link;
    this.#endpoint = endpoint;
    this.#session = session;
    this.#deletes = link.request.senderSettleMode === 'settled';
    this.#tokens = new LockTokens(endpoint);
    this.#dispositions = new Dispositions(peer, endpoint, (delivery) => this.#rolledBack(delivery));
    if (session !== undefined) session.dispositions = this.#dispositions;
  }

  get holdsMessages(): boolean {
    return this.#open.size > 0;
  }

  start(answer: AttachAnswer, selector?: MessageSelector): void {
    this.#selector = selector;
    const { receivers } = this.#peer;
    this.#sender = this.#link.accept<LeaseToken>(answer, {
      takesTransactions: true,
      flow: () => this.#flow(),
      disposition: (delivery, state) => {
        if (state?.kind !== 'received') this.#open.delete(delivery);
        this.#dispositions.add(delivery, state);
        this.#hasOtherOutcomes ||= state?.kind === 'modified' || state?.kind === 'rejected';
        if (this.#hasOtherOutcomes && this.#link.session.hasSettledRange && this.#peer.usesRhea)
          this.#peer.warnOnce(MERGED_SETTLEMENTS, { entity: this.#endpoint.address.path });
      },
      // The locks of messages that the client may have seen outlive the link.
      abandoned: (deliveries) =>
        this.#settle(
          deliveries.filter((one) => !one.isSent).map((one) => one.context),
          requeue('unsent'),
        ),
    });
    receivers.set(this, this.#endpoint.channel);
    this.#link.onEnd(() => {
      receivers.delete(this);
      this.#wait.abort();
      this.#deleteWritten();
      this.#open.clear();
      this.#session?.release(Promise.all([this.#pump, this.#settled, this.#dispositions.idle()]));
    });
  }

  /** A JMS client has settled the delivery and cannot do so again, so it gets the default outcome of the link's source. */
  #rolledBack(delivery: Locked): void {
    const { isEnded, request } = this.#link;
    const outcome = request.source?.defaultOutcome;
    const returnsMessage = outcome?.kind === 'modified' || outcome?.kind === 'released';
    if (delivery.isSettled && returnsMessage) this.#dispositions.add(delivery, outcome);
    else if (!delivery.isSettled && !isEnded) this.#open.add(delivery);
  }

  #flow(): void {
    const sender = this.#sender;
    if (sender === undefined) return;
    this.#deleteWritten();
    if (this.#isWaiting && (sender.isDraining || sender.credit === 0)) this.#wait.abort();
    if (this.#pump !== undefined && sender.isDraining) this.#limitDrain(sender);
    if (this.#pump !== undefined || !this.#wantsMore(sender)) return;
    this.#pump = this.#receiveAll(sender).catch((caught: unknown) => this.#fail(caught));
  }

  /** The client has already waited for messages, so its drain need not wait for a leader. Messages that come too late are released. */
  #limitDrain(sender: Sender<LeaseToken>): void {
    const { shared, context } = this.#peer;
    if (shared.leads(this.#endpoint.channel)) return;
    this.#drainTimer?.cancel();
    this.#drainTimer = realTime(context.clock).after(DRAIN_MS, () => sender.finishDrain());
  }

  #wantsMore(sender: Sender<LeaseToken>): boolean {
    if (sender.credit > 0 && !this.#peer.isStopping) return !sender.isBlocked;
    sender.finishDrain();
    return false;
  }

  async #receiveAll(sender: Sender<LeaseToken>): Promise<void> {
    const clock = realTime(this.#peer.context.clock);
    do {
      if (this.#wait.signal.aborted) this.#wait = new AbortController();
      const { isDraining } = sender;
      const { signal } = this.#wait;
      this.#isWaiting = !isDraining;
      const startedAt = clock.now();
      const deliveries = await this.#receive(sender.credit, isDraining ? 0 : RECEIVE.waitMs, signal);
      this.#send(sender, deliveries);
      if (deliveries.length === 0 && isDraining) sender.finishDrain();
      else if (deliveries.length === 0 && clock.now() - startedAt < ASK_AGAIN_MS)
        await pause(clock, ASK_AGAIN_MS, signal);
      this.#isWaiting = false;
    } while (this.#wantsMore(sender));
    this.#drainTimer?.cancel();
    this.#pump = undefined;
  }

  async #receive(credit: number, waitMs: number, signal: AbortSignal): Promise<readonly Delivery[]> {
    const { client, channel, entity } = this.#endpoint;
    return client.broker.receive({
      channel,
      max: Math.min(credit, RECEIVE.messagesMax),
      maxBytes: RECEIVE.bytesMax,
      waitMs,
      dispatchMode: { kind: 'lease', leaseMs: this.#deletes ? WRITE_LEASE_MS : entity.lockMs },
      selector: this.#selector,
      lock: this.#session?.lock,
      signal,
    });
  }

  #send(sender: Sender<LeaseToken>, deliveries: readonly Delivery[]): void {
    // The client may have taken credit back, or closed the link, while the receive was under way.
    const count = this.#peer.isStopping ? 0 : Math.min(sender.credit, deliveries.length);
    for (const delivery of deliveries.slice(0, count)) {
      const { channel, sequence, attempt } = delivery;
      const lock = this.#deletes
        ? {}
        : {
            lockedUntil: lockedUntilOf(this.#endpoint, delivery, this.#peer.context.clock),
            lockToken: this.#tokens.uuidOf(delivery),
          };
      const options = {
        context: { channel, sequence, attempt },
        tag: this.#deletes ? NO_TAG : this.#tokens.tagOf(delivery),
      };
      const sent = sender.send(present(this.#endpoint, delivery, lock), options);
      if (sent !== undefined) this.#open.add(sent);
    }
    this.#peer.shared.counters.delivered_messages_total += count;
    this.#settle(deliveries.slice(count), requeue('unsent'));
    this.#deleteWritten();
    if (this.#open.size > UNSETTLED_MAX) this.#forgetOldest();
  }

  #deleteWritten(): void {
    if (!this.#deletes) return;
    const tokens: LeaseToken[] = [];
    for (const delivery of this.#open) {
      if (!delivery.isSent) break;
      this.#open.delete(delivery);
      tokens.push(delivery.context);
    }
    this.#settle(tokens, { kind: 'ack' });
  }

  #forgetOldest(): void {
    for (const delivery of this.#open) {
      if (this.#open.size <= UNSETTLED_MAX) return;
      this.#open.delete(delivery);
      delivery.settle();
    }
  }

  /** For what the client has not asked for. If it fails, the leases expire and the messages are delivered again. */
  #settle(tokens: readonly LeaseToken[], settlement: Settlement): void {
    if (tokens.length === 0) return;
    const work = this.#endpoint.client.brokerWithoutFaults.settle({ tokens, settlement }).then(
      () => undefined,
      (error: unknown) =>
        this.#peer.context.log.debug('Failed to settle messages; their locks will expire', { error }),
    );
    this.#settled = this.#settled.then(() => work);
    this.#peer.track(work);
  }

  #fail(caught: unknown): void {
    if (caught instanceof InjectedFault && this.#deletes) this.#settle(caught.deliveries, requeue('unsent'));
    // The JavaScript SDK ends its session after a detach, and waits for ever if the connection closes before the reply.
    if (this.#peer.isStopping) this.#sender?.finishDrain();
    else if (isKind(caught, 'draining')) this.#peer.drain();
    else if (this.#session !== undefined && isKind(caught, 'lease-lost')) this.#session.onReceiveRefused();
    else this.#link.detach(this.#peer.refusalOf(caught, this.#endpoint.address.path));
  }
}
