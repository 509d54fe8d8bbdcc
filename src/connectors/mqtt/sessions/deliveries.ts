import { expiryTime } from '../../../base/expiry.js';
import { holderOf } from '../../../base/memory/holder.js';
import type { Drop } from '../../../core/drop-reasons.js';
import { NumberMap } from '../../../base/number-map.js';
import type { BrokerError } from '../../../core/errors.js';
import type { Delivery } from '../../../core/queue-types.js';
import { isExpired, secondsLeft } from '../messages/message.js';
import type { Parts } from '../parts.js';
import { deleteState, putState } from '../store/state-map.js';
import { FIRST_FAILURE, protocolError, REASON } from '../wire/reasons.js';
import type { Link } from './link.js';
import type { Session } from './session.js';
import { LeftShares, moveToSession, OTHER_MEMBER_MS } from './shared-messages.js';
import { Source, type Pending, type SourceOptions } from './source.js';
import { PACKET_IDS } from '../config.js';

/** A shared message goes back to its queue when the connection ends, so its identifier need not last. These count down from the top. */
class SharedPacketIds {
  #last = 0;

  next(inUse: { has(packetId: number): boolean }): number {
    do this.#last = (this.#last % PACKET_IDS) + 1;
    while (inUse.has(0x10000 - this.#last));
    return 0x10000 - this.#last;
  }
}

/** The value of a packet identifier in the state map, where an empty one would delete it. */
export const PRESENT = Uint8Array.of(1);
/** The key of the session's own queue among the sources, which is no valid filter. */
export const OWN_QUEUE = '';

/** Sends queued messages over one connection, within its Receive Maximum, and runs the sender's side of QoS 1 and 2 (section 4.3). */
export class Deliveries {
  readonly #parts: Parts;
  readonly #session: Session;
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
  #leftShares: LeftShares | undefined;
  #awaitsWritable = false;
  #hasEnded = false;
  #isStopped = false;

  constructor(parts: Parts, session: Session, link: Link) {
    this.#parts = parts;
    this.#session = session;
    this.#link = link;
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
    const { channel, share, subscription } = source.options;
    const isReplaced =
      channel === options.channel && share === options.share && subscription !== options.subscription;
    if (isReplaced) source.options = options;
    return isReplaced;
  }

  isConsuming(key: string): boolean {
    return this.#sources.get(key)?.consumer !== undefined;
  }

  /** Stops consuming a queue. What the client has got already can still be acknowledged [MQTT-3.10.4-3]. */
  cancel(key: string): void {
    const source = this.#sources.get(key);
    if (source === undefined) return;
    this.#sources.delete(key);
    source.cancel();
    const { share } = source.options;
    if (share !== undefined && this.#inFlight.some((one) => one.source.options.share === share)) {
      this.#leftShares ??= new LeftShares(this.#parts, this.#session, this.#inFlight, () => this.#onMoved());
      this.#leftShares.add(share);
    }
    const side = source.options.subscription === undefined ? 0 : 1;
    const unsent = this.#waiting[side].filter((one) => one.source === source);
    this.#waiting[side] = this.#waiting[side].filter((one) => one.source !== source);
    source.release(unsent, { uncounted: true }, 'the client left before the message was sent');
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
    const unsettled = this.#inFlight.values().filter(({ isSettling }) => !isSettling);
    this.#inFlight.clear();
    this.#leftShares?.stop(unsettled);
    for (const source of new Set(unsettled.map((one) => one.source)))
      source.release(
        unsettled.filter((one) => one.source === source),
        { uncounted: false },
        'the connection closed',
      );
  }

  puback(packetId: number): void {
    const pending = this.#inFlight.get(packetId);
    if (pending?.qos === 2 || this.#session.released?.has(packetId) === true)
      throw protocolError('A PUBACK cannot answer a message with QoS 2');
    if (pending !== undefined) this.#finish(packetId, pending);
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
    const store = (): Promise<void> =>
      writer.store([putState(this.#session.stateKey('released', packetId), PRESENT)], [delivery]);
    const stored = (): Promise<void> => store().then(() => this.#release(packetId));
    pending.isSettling = true;
    (context.faults?.calls.acknowledge([delivery], stored) ?? stored()).then(
      () => {
        this.#inFlight.delete(packetId);
        source.grant([pending]);
      },
      (error: unknown) => {
        this.#link.fail(error);
        source.release([pending], { uncounted: false }, 'its PUBREC could not be stored');
      },
    );
  }

  #finish(packetId: number, pending: Pending): void {
    this.#inFlight.delete(packetId);
    if (!pending.isSettling) pending.source.ack(pending);
    this.#pump();
  }

  #take(source: Source, deliveries: readonly Delivery[]): void {
    const isOwn = source.options.subscription === undefined;
    const waiting = this.#waiting[isOwn ? 0 : 1];
    for (const delivery of deliveries) {
      const pending = source.hold(delivery);
      if (!isOwn || this.#leftShares?.claim(pending) !== true) waiting.push(pending);
    }
    this.#pump();
  }

  #onMoved(): void {
    this.#waiting[0] = this.#waiting[0].filter((one) => this.#leftShares?.claim(one) !== true);
    this.#pump();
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
    if (this.#leftShares?.isMoving === true) return false;
    const packetId = ownPacketId(this.#session, delivery);
    return room > 0 && !this.#inFlight.has(packetId) && released?.has(packetId) !== true;
  }

  #send(pending: Pending): void {
    const { source, delivery, copy, qos } = pending;
    const { subscription, share } = source.options;
    const isOwn = subscription === undefined;
    const now = this.#parts.context.clock.now();
    const isOfTopic = isOwn || share !== undefined;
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
      this.#moving++;
      void moveToSession(this.#parts, this.#session, pending).finally(() => {
        this.#moving--;
        this.#pump();
      });
      return;
    }
    const packetId =
      qos === 0 ? 0 : isOwn ? ownPacketId(this.#session, delivery) : this.#sharedIds.next(this.#inFlight);
    const { topic, payload, retain, forwarded, subscriptionIds } = copy;
    const isDuplicate = isOwn && qos > 0 && delivery.redelivered;
    const expirySeconds = secondsLeft(copy, now);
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
    if (refusal !== undefined) this.#drop(pending, refusal);
    else if (qos === 0) source.ack(pending);
    else this.#inFlight.set(packetId, pending);
  }

  #drop(pending: Pending, drop: Drop): void {
    this.#parts.counters.dropped_messages_total++;
    pending.source.drop(pending, drop);
  }

  /** A member that may not read a topic must not be able to destroy the other members' messages. */
  #refuse(pending: Pending): void {
    const reason = 'the access rules do not let the client read this topic';
    const { source } = pending;
    if (source.options.share === undefined) this.#drop(pending, { dropReason: 'access-denied', reason });
    else source.release([pending], { uncounted: true, delayMs: OTHER_MEMBER_MS }, reason);
  }
}

// The packet identifiers of messages to a client. The lower half is for the session's own queue, and the upper one for shared queues.

/** It follows from the sequence, so it is the same after a reconnection and a restart without being stored [MQTT-4.4.0-1]. */
function ownPacketId({ firstSequence }: { readonly firstSequence: number }, { sequence }: Delivery): number {
  return ((((sequence - firstSequence) % PACKET_IDS) + PACKET_IDS) % PACKET_IDS) + 1;
}
