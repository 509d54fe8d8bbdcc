import type { Removal } from '../../../transport/publishes/publish-ledger.ts';
import { unpinDeliveries } from '../../../core/unpin-deliveries.ts';
import { expiryTime } from '../../../base/expiry.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import type { Drop } from '../../../core/drop-reasons.ts';
import { NumberMap } from '../../../base/number-map.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { isExpired, secondsLeft } from '../messages/message.ts';
import type { Parts } from '../parts.ts';
import { queuedCopy } from '../publishing/copies.ts';
import { deleteState, putState } from '../store/state-map.ts';
import { FIRST_FAILURE, MqttError, protocolError, REASON } from '../wire/reasons.ts';
import type { Link } from './link.ts';
import { ownPacketId, SharedPacketIds } from './packet-ids.ts';
import type { MqttSession } from './session.ts';
import { Source, type Pending, type SourceOptions } from './source.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** How long a shared message waits for another member, when the one that got it cannot take it. */
const OTHER_MEMBER_MS = 1000;
/** A message waits for room for at most this part of its lease. If the lease expired instead, that would count as a delivery. */
const WAITING_PART = 1 / 4;
/** The part of a lease after which the connection's output is checked again. */
const OUTPUT_CHECK_PART = 1 / 8;
/** The value of a packet identifier in the state map, where an empty one would delete it. */
export const PRESENT = Uint8Array.of(1);
/** The key of the session's own queue among the sources, which is no valid filter. */
export const OWN_QUEUE = '';

/** Sends queued messages over one connection, within its Receive Maximum, and runs the sender's side of QoS 1 and 2 (section 4.3). */
export class Deliveries {
  readonly #parts: Parts;
  readonly #session: MqttSession;
  readonly #link: Link;
  readonly #sources = new Map<string, Source>();
  /** By packet identifier. */
  readonly #inFlight = new NumberMap<Pending>();
  /** What waits for room: from the session's own queue, and from shared ones. The two take turns. */
  #waiting: [own: Pending[], shared: Pending[]] = [[], []];
  #turn: 0 | 1 = 0;
  /** QoS 2 messages on their way from a shared queue to the session's own. */
  #moving = 0;
  readonly #sharedIds = new SharedPacketIds();
  #awaitsWritable = false;
  #hasEnded = false;
  #isStopped = false;

  constructor(parts: Parts, session: MqttSession, link: Link) {
    this.#parts = parts;
    this.#session = session;
    this.#link = link;
    const unsettled = (): number[] =>
      this.#inFlight.values().flatMap((one) => (one.qos === 1 && !one.isSettling ? one.publishesBefore : []));
    link.publishes.watch({ clock: parts.context.clock, unsettled });
  }

  /** Whether the client has a message that the refusal of a publish would bring back. */
  get hasOriginals(): boolean {
    return this.#inFlight.size > 0 && this.#canResume;
  }

  /** A message comes again only after a close, which would end a session that cannot resume. */
  get #canResume(): boolean {
    return this.#session.isDurable && this.#session.expirySeconds > 0;
  }

  /** Starts to consume a queue, unless it does already. `onEnd` gets the reason if the broker ends that. */
  consume(key: string, options: SourceOptions, onEnd: (reason: BrokerError) => void): void {
    if (this.isConsuming(key)) return;
    const link = this.#link;
    const connection = link.describeConnection();
    const source = new Source(options, holderOf(connection), (error) => link.fail(error));
    this.#sources.set(key, source);
    source.consumer = options.broker.consume({
      channel: options.channel,
      selector: options.selector,
      consumer: link.clientId,
      connection,
      dispatchMode: { kind: 'lease', leaseMs: options.leaseMs },
      credit: link.receiveMaximum,
      creditBytes: this.#parts.config.maxBufferedBytes,
      onDeliveries: (deliveries) => this.#take(source, deliveries),
      onCancel: (reason) => {
        this.cancel(key);
        onEnd(reason);
      },
    });
  }

  /** Lets a subscription that replaces another go on with its consumer, so that no message loses its place. Returns whether it could. */
  replace(key: string, options: SourceOptions): boolean {
    const source = this.#sources.get(key);
    if (source === undefined) return false;
    const { channel, subscription } = source.options;
    const isReplaced = channel === options.channel && subscription !== options.subscription;
    if (isReplaced) source.options = options;
    return isReplaced;
  }

  isConsuming(key: string): boolean {
    return this.#sources.get(key)?.consumer !== undefined;
  }

  /** The sequences of a queue's messages that the client has been sent and has not acknowledged. */
  unacknowledgedIn(channel: ChannelName): number[] {
    const sent = this.#inFlight.values().filter(({ source }) => source.options.channel === channel);
    return sent.map(({ delivery }) => delivery.sequence);
  }

  /** Stops consuming a queue. What the client has got already can still be acknowledged [MQTT-3.10.4-3]. */
  cancel(key: string): void {
    const source = this.#sources.get(key);
    if (source === undefined) return;
    this.#sources.delete(key);
    source.cancel();
    this.#releaseWaiting(source, 'the client left before the message was sent');
  }

  #releaseWaiting(source: Source, reason: string): void {
    const side = source.options.subscription === undefined ? 0 : 1;
    const unsent = this.#waiting[side].filter((one) => one.source === source);
    this.#waiting[side] = this.#waiting[side].filter((one) => one.source !== source);
    source.waitLimit?.cancel();
    source.waitLimit = undefined;
    source.release(unsent, requeue('unsent'), reason);
  }

  cancelAll(): void {
    for (const key of [...this.#sources.keys()]) this.cancel(key);
  }

  /** Sends no more messages. Returns whether the client has yet to acknowledge some. */
  end(): boolean {
    this.#hasEnded = true;
    return this.#inFlight.size > 0;
  }

  /** Returns all unacknowledged messages to their places. */
  stop(): void {
    this.#isStopped = true;
    this.cancelAll();
    this.#link.publishes.endWaits();
    const unsettled = this.#inFlight.values().filter(({ isSettling }) => !isSettling);
    this.#inFlight.clear();
    for (const source of new Set(unsettled.map((one) => one.source)))
      source.abandon(unsettled.filter((one) => one.source === source));
  }

  puback(packetId: number, reason: number): void {
    const pending = this.#inFlight.get(packetId);
    if (pending?.qos === 2 || this.#session.released?.has(packetId) === true)
      throw protocolError('A PUBACK cannot answer a message with QoS 2');
    if (pending === undefined) return;
    if (pending.isSettling) {
      this.#finish(packetId, pending);
      return;
    }
    this.#inFlight.delete(packetId);
    // Most libraries send the PUBACK when the handler returns, right behind the copy that it has published.
    const removal = reason >= FIRST_FAILURE ? 'reject' : 'ack';
    if (this.#link.publishes.isClearAfter(pending.publishesBefore)) pending.source.ack(pending);
    else this.#removeBehindPublishes(pending, removal);
    this.#pump();
  }

  #removeBehindPublishes(pending: Pending, removal: Removal): void {
    const original = { channel: pending.source.options.channel, publishesBefore: pending.publishesBefore };
    this.#link.publishes.checkRemoval(removal, original, (mustKeep) => {
      if (mustKeep && (this.#canResume || this.#isStopped)) this.#refusePuback(pending);
      else pending.source.ack(pending);
    });
  }

  /** A message can be sent again only on a new connection [MQTT-4.4.0-1]. */
  #refusePuback(pending: Pending): void {
    const reason = 'a publish before its PUBACK was not stored, and may have been its copy';
    this.#link.fail(new MqttError(REASON.serverBusy, `A message will be sent again, because ${reason}`));
    pending.source.release([pending], requeue('unconfirmed'), reason);
  }

  pubrec(packetId: number, reason: number): void {
    const pending = this.#inFlight.get(packetId);
    const isFailure = reason >= FIRST_FAILURE;
    if (pending === undefined) {
      const isKnown = this.#session.released?.has(packetId) === true;
      if (!isFailure)
        this.#link.acknowledge(
          'pubrel',
          packetId,
          isKnown ? REASON.success : REASON.packetIdentifierNotFound,
        );
    } else if (pending.qos !== 2) throw protocolError('A PUBREC cannot answer a message with QoS 1');
    else if (pending.isSettling) return;
    else if (isFailure) this.#finish(packetId, pending);
    else if (this.#session.isDurable) this.#storeRelease(packetId, pending);
    else {
      this.#release(packetId);
      this.#finish(packetId, pending);
    }
  }

  /** The identifier stays in use until its removal is durable. Otherwise a restart could release a later message that has it. */
  pubcomp(packetId: number): void {
    const session = this.#session;
    if (session.released?.has(packetId) !== true) {
      if (this.#inFlight.has(packetId)) throw protocolError('A PUBCOMP can answer only a PUBREL');
      return;
    }
    const done = (error?: BrokerError): void => {
      if (error !== undefined) {
        this.#link.fail(error);
        return;
      }
      session.released?.delete(packetId);
      this.#pump();
    };
    if (session.isDurable)
      this.#parts.writer.write({ messages: [deleteState(session.stateKey('released', packetId))], done });
    else done();
  }

  #release(packetId: number): void {
    (this.#session.released ??= new Set()).add(packetId);
    if (!this.#isStopped) this.#link.acknowledge('pubrel', packetId);
  }

  /** One entry removes the message and stores its identifier, so that after a crash the client gets the PUBLISH again or the PUBREL. */
  #storeRelease(packetId: number, pending: Pending): void {
    const { writer, context } = this.#parts;
    const { source, delivery } = pending;
    const state = [putState(this.#session.stateKey('released', packetId), PRESENT)];
    const store = (): Promise<void> =>
      writer.store(state, [delivery]).catch((error: unknown) => {
        if (BrokerError.from(error).kind !== 'lease-lost') throw error;
        // The message was purged meanwhile. The client keeps its identifier until it gets the PUBREL.
        return writer.store(state);
      });
    const stored = (): Promise<void> => store().then(() => this.#release(packetId));
    pending.isSettling = true;
    (context.faults?.calls.acknowledge([delivery], stored) ?? stored()).then(
      () => {
        this.#inFlight.delete(packetId);
        source.onRemoved([pending]);
      },
      (error: unknown) => {
        this.#link.fail(error);
        source.release([pending], requeue('unconfirmed'), 'its PUBREC could not be stored');
      },
    );
  }

  #finish(packetId: number, pending: Pending): void {
    this.#inFlight.delete(packetId);
    if (!pending.isSettling) pending.source.ack(pending);
    this.#pump();
  }

  #take(source: Source, deliveries: readonly Delivery[]): void {
    const waiting = this.#waiting[source.options.subscription === undefined ? 0 : 1];
    const { clock } = this.#parts.context;
    const now = clock.now();
    unpinDeliveries(deliveries);
    for (const delivery of deliveries) waiting.push(source.hold(delivery, now));
    this.#pump();
    const { leaseMs } = source.options;
    if (leaseMs === 0 || waiting.at(-1)?.source !== source) return;
    source.waitLimit ??= clock.after(leaseMs * WAITING_PART, () =>
      this.#releaseWaiting(source, 'the client had no room for the message'),
    );
  }

  #pump(): void {
    const link = this.#link;
    for (let stuck = 0; stuck < 2 && !this.#isStopped && !this.#hasEnded;) {
      const waiting = this.#waiting[(this.#turn = this.#turn === 0 ? 1 : 0)];
      const next = waiting[0];
      if (next !== undefined && link.isCongested) {
        this.#pumpWhenWritable();
        return;
      }
      if (next === undefined || !this.#hasRoomFor(next)) stuck++;
      else {
        stuck = 0;
        waiting.shift();
        this.#send(next);
      }
    }
  }

  #pumpWhenWritable(): void {
    if (this.#awaitsWritable) return;
    this.#awaitsWritable = true;
    void this.#link.whenWritable().then(() => {
      this.#awaitsWritable = false;
      this.#pump();
    });
  }

  #hasRoomFor({ source, qos, delivery }: Pending): boolean {
    if (qos === 0) return true;
    const { released } = this.#session;
    const room = this.#link.receiveMaximum - this.#inFlight.size - (released?.size ?? 0);
    if (source.options.subscription !== undefined) return room > this.#moving;
    const packetId = ownPacketId(this.#session, delivery);
    return room > 0 && !this.#inFlight.has(packetId) && released?.has(packetId) !== true;
  }

  #send(pending: Pending): void {
    const { source, delivery, copy, qos } = pending;
    const { subscription, claims } = source.options;
    const isOwn = subscription === undefined;
    const now = this.#parts.context.clock.now();
    const isOfTopic = isOwn || claims !== undefined;
    // Its queue no longer watches a message that waits here. One whose QoS 2 exchange has begun must not expire [MQTT-4.3.3-7].
    const mayExpire = isOfTopic && !(isOwn && qos === 2 && delivery.redelivered);
    if (mayExpire && isExpired(copy, expiryTime(this.#parts.context.clock, now))) {
      this.#drop(pending, { dropReason: 'expired', reason: 'its Message Expiry Interval has passed' });
      return;
    }
    if (isOfTopic && !this.#link.mayRead(copy.topic)) {
      this.#refuse(pending);
      return;
    }
    if (!isOwn && qos === 2) {
      void this.#moveToSession(pending, now);
      return;
    }
    const packetId =
      qos === 0 ? 0 : isOwn ? ownPacketId(this.#session, delivery) : this.#sharedIds.next(this.#inFlight);
    const { topic, payload, retain, forwarded, subscriptionIds } = copy;
    const isDuplicate = isOwn && qos > 0 && delivery.redelivered;
    const expirySeconds = secondsLeft(copy, now);
    source.onSending(pending);
    const refusal = this.#link.send({
      topic,
      payload,
      qos,
      retain,
      isDuplicate,
      packetId,
      forwarded,
      expirySeconds,
      subscriptionIds,
    });
    pending.publishesBefore = this.#link.publishes.count;
    if (refusal !== undefined) this.#drop(pending, refusal);
    else if (qos === 0) source.ack(pending);
    else {
      this.#inFlight.set(packetId, pending);
      if (source.options.leaseMs > 0) this.#watchOutput(source);
    }
  }

  /** Returns the messages that are still in the connection's buffers shortly before their leases expire, which would count. */
  #watchOutput(source: Source): void {
    const { clock } = this.#parts.context;
    const { leaseMs } = source.options;
    const stepMs = leaseMs * OUTPUT_CHECK_PART;
    source.outputCheck ??= clock.after(stepMs, () => {
      source.outputCheck = undefined;
      const buffered = this.#inFlight.values().filter((one) => source.isBuffered(one));
      const due = buffered.filter(({ leasedAt }) => clock.now() - leasedAt >= leaseMs - 2 * stepMs);
      for (const pending of due) pending.isSettling = true;
      source.release(due, requeue('unconfirmed'), 'the client has not read the message in time');
      if (due.length < buffered.length) this.#watchOutput(source);
    });
  }

  /** A QoS 2 message belongs to the member that was chosen for it [MQTT-4.8.2-4], so it moves to that session's queue first. */
  async #moveToSession(pending: Pending, now: number): Promise<void> {
    const { source, delivery, copy } = pending;
    const { id, clientId } = delivery.message;
    const provenance = { source: delivery.channel, parentId: id };
    const moved = queuedCopy({ message: copy, clientId, id, provenance, now }, this.#session, copy);
    const later = requeue('unsent', OTHER_MEMBER_MS);
    this.#moving++;
    await this.#parts.queues.move(delivery, moved).then(
      () => source.onRemoved([pending]),
      () => source.release([pending], later, "the chosen session's queue did not take it"),
    );
    this.#moving--;
    this.#pump();
  }

  #drop(pending: Pending, drop: Drop): void {
    this.#parts.counters.dropped_messages_total++;
    pending.source.drop(pending, drop);
  }

  /** A member that may not read a topic must not be able to destroy the other members' messages. */
  #refuse(pending: Pending): void {
    const reason = 'the access rules do not let the client read this topic';
    const { source } = pending;
    if (source.options.claims === undefined) this.#drop(pending, { dropReason: 'access-denied', reason });
    else source.release([pending], requeue('unsent', OTHER_MEMBER_MS), reason);
  }
}
