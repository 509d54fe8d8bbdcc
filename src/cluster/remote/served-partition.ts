import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { NumberMap } from '../../base/number-map.ts';
import { BrokerError } from '../../core/errors.ts';
import type { SubscribeRequest } from '../../core/log-types.ts';
import type { Delivery, LeaseToken, SendOutcome, SettleRequest } from '../../core/queue-types.ts';
import {
  CONSUMER_RETURN_MS,
  NotHere,
  type Claim,
  type ClaimAnswer,
  type LedPartition,
} from '../partitions/partition.ts';
import * as answers from './answer-codec.ts';
import { readCommit } from './commit-codec.ts';
import { TrackedLocks } from '../partitions/tracked-locks.ts';
import { forCaller, type NodeSession, type SessionListener } from './link.ts';
import { readMessages } from './outgoing-codec.ts';
import { Ask, isCall, RETURNS_FOLLOW, SessionWriter, Tell, UNANSWERED } from './protocol.ts';
import { readCallNumber, readReceive, readSettle } from './request-codec.ts';
import { ServedConsumer, type ConsumerHost, type RemoteConsumeRequest } from './served-consumer.ts';
import { ServedSubscriptions } from './served-subscriptions.ts';
import { NamesIn, readNumber, readValue, writeError, writeValue, type NamesOut } from './values.ts';
import { readProvenance } from './provenance-codec.ts';
import { readSendOptions } from './send-codec.ts';
import { CALLS } from './calls.ts';
import type { RemoteCall } from './remote-call.ts';
import type { CallNumber } from '../../core/call-types.ts';
import type { LeaseHolder } from '../../core/reclaim-types.ts';
import type { Patience } from '../held-calls.ts';
import { requeue } from '../../core/lease-ends.ts';
import type { LostReceives } from './lost-receives.ts';
import type { HolderChecks } from '../holder-checks.ts';

type AnswerWriter<T> = (w: ByteWriter, value: T, names: NamesOut) => void;

/** How often the leader checks whether a node whose link is broken is still a member. */
const AWAY_POLL_MS = 100;

const CALL_OF_KIND = new Map(Object.values<RemoteCall>(CALLS).map((call) => [call.kind, call]));

/** What the core keeps with each lease that went to another node. */
interface Holder extends LeaseHolder {
  readonly attachment?: ServedPartition;
  /** The number of the batch in which the delivery was sent. Absent for a lease that the node has claimed. */
  readonly batch?: number;
}

interface Parts extends Patience {
  readonly partition: LedPartition;
  readonly session: NodeSession;
  /** Numbers the batches of deliveries that this node sends. */
  readonly sent: { batches: number };
  readonly log: Log;
  /** The partition's attachments. This one adds itself, and stays until its consumers have ended. */
  readonly attachments: Set<ServedPartition>;
  readonly lostReceives: LostReceives;
  readonly isMember: (node: string) => boolean;
  readonly holders: Pick<HolderChecks, 'causeOfExpiry'>;
}

/**
 * The leader's side of one attachment. It runs calls in the order of their arrival, and tracks the consumers, long
 * polls, locks and message leases that must be released when the caller disconnects.
 */
export class ServedPartition implements SessionListener, ConsumerHost {
  readonly partition: LedPartition;
  readonly out: SessionWriter;
  readonly consumers = new Map<number, ServedConsumer>();
  readonly clock: Clock;
  readonly log: Log;
  readonly #parts: Parts;
  readonly #names = new NamesIn();
  readonly #waits = new NumberMap<AbortController>();
  /** The cancelled consumers whose messages are on their way back, each with the function that reports their arrival. */
  readonly #returning = new Map<number, () => void>();
  readonly #receives = new Set<Promise<unknown>>();
  readonly #subscriptions: ServedSubscriptions;
  readonly locks: TrackedLocks;
  #lastCall = UNANSWERED;
  /** The number of calls in progress. */
  #running = 0;
  /**
   * `ended`: this node no longer leads the partition. `left`: the attachment was closed, and the partition continues.
   * `away`: its link is broken, and its node may attach again.
   */
  #state: 'serving' | 'away' | 'ended' | 'left' = 'serving';
  /** The id of the calling node, which is known from its first claim. */
  #node: string | undefined;
  /**
   * The node's first claim named leases, and came after the take-over had ended. Their tokens may belong to other nodes by
   * now.
   */
  #mayHaveLostLeases = false;
  #awayTimer: Timer | undefined;
  #hasSentEnd = false;
  /** The node has opened a newer attachment, which replaces this attachment. */
  #isReplaced = false;
  /** Resolves when the messages that this attachment has released are back in their queues. Never rejects. */
  #requeued: Promise<unknown> = Promise.resolve();

  constructor(parts: Parts) {
    this.partition = parts.partition;
    this.clock = parts.clock;
    this.log = parts.log;
    this.#parts = parts;
    parts.attachments.add(this);
    this.out = new SessionWriter(parts.session);
    this.#subscriptions = new ServedSubscriptions(parts.partition);
    this.locks = new TrackedLocks(parts.partition.groupLocks, parts.clock, 0);
    this.out.writeEmpty(Tell.attached, 0);
  }

  message(r: ByteReader): void {
    if (this.#state !== 'serving') return;
    const kind = r.u8();
    const id = r.varint();
    if (!isCall(kind)) {
      this.#handleOneWay(kind, id, r);
      return;
    }
    if (id !== UNANSWERED) this.#lastCall = id;
    try {
      const call = kind === Ask.numbered ? readCallNumber(r, this.#names) : undefined;
      this.#call(call === undefined ? kind : r.u8(), id, r, call);
    } catch (caught) {
      // The unread rest of the message may define names, so later messages cannot be decoded. Throwing aborts the link.
      if (!r.done) throw caught;
      this.#answer(id, Promise.reject(BrokerError.from(caught)), writeValue);
    }
  }

  closed(): void {
    this.#hasSentEnd = true;
    if (this.#state !== 'serving') return;
    this.#state = 'away';
    for (const consumer of this.consumers.values()) consumer.suspend();
    this.#endWaits();
    this.#awaitReturn(this.#parts.waitMs);
  }

  /**
   * Handles a claim. The first claim of an attachment takes over the claimed leases and locks from the node's earlier
   * attachments. The other deliveries of those attachments never reached the node, and are requeued. A later claim only
   * confirms settlements.
   */
  async reclaim(claim: Claim): Promise<ClaimAnswer | undefined> {
    const ownSettled = (): SettleRequest[] => claim.settled.map((request) => this.#withoutForeign(request));
    if (this.#node !== undefined) return this.partition.confirm(ownSettled()).then(() => undefined);
    this.#node = claim.node;
    this.#mayHaveLostLeases =
      this.partition.isTakingOver !== true && claim.held.length + claim.settled.length > 0;
    const holder: Holder = { node: claim.node, attachment: this, causeOfExpiry: this.#causeOfExpiry };
    const claimed = this.partition.reclaim({ ...claim, settled: ownSettled() }, holder);
    for (const lock of claim.locks) this.locks.track(lock);
    const attachments = this.#earlierAttachments().filter((one) => !one.#isReplaced);
    for (const earlier of attachments) {
      earlier.#isReplaced = true;
      earlier.out.session.close(new NotHere());
      earlier.closed();
      for (const lock of claim.locks) earlier.locks.forget(lock);
      earlier.#release(claim.received);
      earlier.#awaitReturn(CONSUMER_RETURN_MS);
    }
    const answer = await claimed;
    return answer && { ...answer, isLate: answer.isLate && attachments.length === 0 };
  }

  leaving(): void {
    this.#stop('left');
    this.#sendEnd();
  }

  partitionEnded(): void {
    this.#stop('ended');
    // Wait one tick, so that the partition's own rejections are sent first. The caller then retries all its calls in
    // their original order.
    void nextTurn().then(() => this.#sendEnd());
  }

  requeue(tokens: readonly LeaseToken[]): void {
    if (tokens.length === 0) return;
    // Yield first, because the broker may still be dispatching in this tick.
    const settled = Promise.resolve().then(() =>
      this.partition.settle({ tokens, settlement: requeue('unsent') }),
    );
    this.#answer(UNANSWERED, settled, answers.writeSettled);
    this.#noteRequeue(settled);
  }

  /** Runs a call whose answer is written by `writeReceived`. */
  receiving(start: () => Promise<readonly Delivery[]>): Promise<readonly Delivery[]> {
    const answer = this.#parts.lostReceives.after(this.#node ?? '', start);
    const end = (): void => void this.#receives.delete(answer);
    this.#receives.add(answer);
    answer.then(end, end);
    return answer;
  }

  /**
   * Makes the node's next receives wait for this requeue. A failure is ignored, because the next leader requeues whatever
   * nobody reclaims.
   */
  #noteRequeue(settled: Promise<unknown>): void {
    this.#requeued = Promise.allSettled([this.#requeued, settled]).then(() => undefined);
    this.#parts.lostReceives.add(this.#node ?? '', this.#requeued);
  }

  #call(kind: number, id: number, r: ByteReader, call: CallNumber | undefined): void {
    const { partition } = this;
    switch (kind) {
      case Ask.send:
        this.#answer(id, this.#send(r, call), answers.writeOutcomes);
        return;
      case Ask.receive:
        this.#receive(id, r);
        return;
      case Ask.settle: {
        const request = this.#withoutForeign({ ...readSettle(r, this.#names), call });
        this.#answer(id, partition.settle(request), answers.writeSettled);
        return;
      }
      case Ask.append: {
        const events = readMessages(r, this.#names);
        const createMissing = r.u8() === 1;
        readProvenance(r, events);
        this.#answer(
          id,
          this.#store(() => partition.append(events, { createMissing, call })),
          answers.writeAppended,
        );
        return;
      }
      case Ask.acceptOutboxMessages:
        this.#answer(id, partition.acceptOutboxMessages(r.block()), () => undefined);
        return;
      case Ask.next:
        this.#answer(id, this.#subscriptions.next(r.varint(), readNumber(r)), answers.writeEvents);
        return;
      case Ask.commit: {
        const commit = readCommit(r, this.#names);
        const settlements = commit.settlements?.map((one) => ({ ...one, token: this.#ownToken(one.token) }));
        const committed = this.#store(() => partition.commit({ ...commit, settlements, call }));
        this.#answer(id, committed, (w, { sent }, names) => answers.writeOutcomes(w, sent, names));
        return;
      }
      default:
        this.#plainCall(kind, id, r);
    }
  }

  #withoutForeign(request: SettleRequest): SettleRequest {
    if (!this.#mayHaveLostLeases) return request;
    return { ...request, tokens: request.tokens.map((token) => this.#ownToken(token)) };
  }

  /**
   * Invalidates a token whose lease now belongs to another node, so that a node which returns too late cannot end that
   * lease. The attempt is set to 0, which no delivery has.
   */
  #ownToken(token: LeaseToken): LeaseToken {
    const isForeign = this.#mayHaveLostLeases && this.partition.leases.isForeign(this.#node ?? '', token);
    return isForeign ? { ...token, attempt: 0 } : token;
  }

  #plainCall(kind: number, id: number, r: ByteReader): void {
    const call = CALL_OF_KIND.get(kind);
    if (call === undefined) throw new RangeError(`Unknown call kind ${kind} from another node`);
    const answer = call.run(this, readValue(r), () => this.#signalOf(id));
    this.#answer(id, answer, (w, result, names) => {
      if (call.write === undefined) writeValue(w, result);
      else call.write(w, result, names, this);
    });
  }

  #handleOneWay(kind: number, id: number, r: ByteReader): void {
    switch (kind) {
      case Ask.consume:
        this.#consume(id, readValue(r) as RemoteConsumeRequest);
        return;
      case Ask.grant:
        return this.consumers.get(id)?.grant(readNumber(r), readNumber(r));
      case Ask.cancel:
        this.#cancel(id, !r.done && r.u8() === RETURNS_FOLLOW);
        return;
      case Ask.abort:
        return this.#waits.get(id)?.abort();
      case Ask.subscribe:
        this.#subscriptions.subscribe(id, readValue(r) as SubscribeRequest);
        return;
      case Ask.advance:
        this.#subscriptions.advance(id, readNumber(r));
        return;
      case Ask.unsubscribe:
        this.#subscriptions.close(id);
        return;
      default:
        throw new RangeError(`Unknown message kind ${kind} from another node`);
    }
  }

  /**
   * Runs a call that stores messages. While this leader is draining, the call waits for the leadership to end, and then
   * fails with `NotHere`, so that it is repeated at the next leader. After a plain refusal, the caller could not tell that
   * the call had no effect.
   */
  #store<T>(call: () => Promise<T>): Promise<T> {
    const { isDraining, ended } = this.partition;
    return isDraining === true ? ended.then(() => Promise.reject(new NotHere())) : call();
  }

  #consume(id: number, request: RemoteConsumeRequest): void {
    const { place } = request;
    const earlier = place?.wasActive === undefined ? [] : this.#earlierAttachments();
    const suspended = earlier
      .flatMap(({ consumers }) => [...consumers.values()])
      .find(({ placeId }) => placeId === place?.id);
    // The constructor registers the consumer in `consumers`.
    if (suspended === undefined) new ServedConsumer(this, id, request);
    else suspended.resume(this, id, request, Promise.all(earlier.map((one) => one.#requeued)));
  }

  #cancel(id: number, returnsFollow: boolean): void {
    this.#returning.get(id)?.();
    this.#returning.delete(id);
    const consumer = this.consumers.get(id);
    consumer?.cancel(returnsFollow ? new Promise<void>((done) => this.#returning.set(id, done)) : undefined);
  }

  #endReturns(): void {
    for (const done of this.#returning.values()) done();
    this.#returning.clear();
  }

  #earlierAttachments(): readonly ServedPartition[] {
    return [...this.#parts.attachments].filter((one) => one !== this && one.#node === this.#node);
  }

  #awaitReturn(leftMs: number): void {
    const node = this.#node;
    this.#awayTimer?.cancel();
    if (leftMs <= 0 && !this.#isReplaced)
      this.log.warn(
        "Gave up on a node that has not returned to a partition; requeuing its clients' messages",
        { member: node },
      );
    if (leftMs <= 0 || node === undefined || !this.#parts.isMember(node)) this.#stop('left');
    else this.#awayTimer = this.clock.after(AWAY_POLL_MS, () => this.#awaitReturn(leftMs - AWAY_POLL_MS));
  }

  #send(r: ByteReader, call: CallNumber | undefined): Promise<readonly SendOutcome[]> {
    const messages = readMessages(r, this.#names);
    const options = readSendOptions(r, this.#names, messages);
    const own =
      options.acks === undefined
        ? { ...options, call }
        : { ...options, call, acks: options.acks.map((token) => this.#ownToken(token)) };
    return this.#store(() => this.partition.send(messages, own));
  }

  #receive(id: number, r: ByteReader): void {
    const request = readReceive(r, this.#names);
    if (request.waitMs > 0) request.signal = this.#signalOf(id);
    this.#answer(
      id,
      this.receiving(() => this.partition.receive(request)),
      this.writeReceived,
    );
  }

  /** The signal of a waiting call. It fires when the caller aborts the call or leaves. */
  #signalOf(id: number): AbortSignal {
    const wait = new AbortController();
    this.#waits.set(id, wait);
    return wait.signal;
  }

  /**
   * Decides whether an expired lease had reached its node. A link is ordered and loses nothing, so the node has received
   * every delivery if the link is unbroken and the node still answers.
   */
  readonly #causeOfExpiry: LeaseHolder['causeOfExpiry'] = () => {
    if (this.#state !== 'serving') return 'interrupted';
    // The node's id is not known before its first claim.
    return this.#node === undefined ? 'expired' : this.#parts.holders.causeOfExpiry(this.#node);
  };

  readonly writeReceived = (w: ByteWriter, deliveries: readonly Delivery[]): void => {
    // Deliver nothing if the caller has left. Do the same for leases without a deadline once the leadership has ended:
    // the next leader requeues those messages, so they would be delivered twice.
    if (this.#state !== 'serving' && (this.#state !== 'ended' || deliveries[0]?.leaseEndsAt === 0)) {
      this.requeue(deliveries);
      this.writeDeliveries(w, []);
    } else this.writeDeliveries(w, deliveries);
  };

  writeDeliveries(w: ByteWriter, deliveries: readonly Delivery[]): void {
    const batch = ++this.#parts.sent.batches;
    const holder: Holder = {
      node: this.#node ?? '',
      attachment: this,
      batch,
      causeOfExpiry: this.#causeOfExpiry,
    };
    this.partition.leases.assign(holder, deliveries);
    answers.writeDeliveries(w, deliveries, this.out.names);
    w.varint(batch);
  }

  /** Writes the answer as soon as it resolves, because its bodies may be views of buffers that will be reused. */
  #answer<T>(id: number, answer: Promise<T>, write: AnswerWriter<T>): void {
    this.#running++;
    answer.then(
      (value) => {
        if (id === UNANSWERED) {
          this.#done(id);
          return;
        }
        try {
          write(this.out.begin(Tell.answer, id), value, this.out.names);
          this.out.end();
        } catch (caught) {
          this.#fail(id, caught);
          return;
        }
        this.#done(id);
      },
      (caught: unknown) => this.#fail(id, caught),
    );
  }

  #fail(id: number, caught: unknown): void {
    const error = forCaller(caught, this.log);
    if (id !== UNANSWERED) {
      writeError(this.out.begin(Tell.failure, id), error);
      this.out.end();
    }
    this.#done(id);
  }

  #done(id: number): void {
    this.#waits.delete(id);
    this.#running--;
    this.#releaseLeases();
  }

  #stop(state: 'ended' | 'left'): void {
    if (this.#state !== 'serving' && this.#state !== 'away') return;
    this.#state = state;
    this.#awayTimer?.cancel();
    this.#parts.attachments.delete(this);
    for (const id of this.consumers.keys()) this.#cancel(id, state === 'left');
    if (state === 'ended') this.#endReturns();
    this.#endWaits();
    this.#releaseLeases();
  }

  #endWaits(): void {
    for (const wait of this.#waits.values()) wait.abort();
    this.#subscriptions.closeAll();
    if (this.#receives.size === 0) return;
    const requeued = Promise.allSettled(this.#receives).then(() => this.#requeued);
    this.#parts.lostReceives.add(this.#node ?? '', requeued);
  }

  /**
   * Requeues the caller's messages once its last call has finished, because a running send may acknowledge some of
   * them. If the leadership has ended, the next leader requeues them instead.
   */
  #releaseLeases(): void {
    if (this.#state !== 'left' || this.#running > 0) return;
    this.#release();
  }

  /**
   * Releases this attachment's locks, and requeues its leases without a deadline and the batches after number `received`,
   * which never arrived. Other leases stay, because their clients may settle them through another node.
   */
  #release(received = Infinity): void {
    const tokens = this.partition.leases.find(
      ({ attachment, batch = 0 }: Holder, isEndless) =>
        attachment === this && (isEndless || batch > received),
    );
    if (tokens.length > 0)
      this.#noteRequeue(this.partition.settle({ tokens, settlement: requeue('interrupted') }));
    this.#endReturns();
    void this.locks.releaseAll();
  }

  #sendEnd(): void {
    if (this.#hasSentEnd) return;
    this.#hasSentEnd = true;
    this.out.writeEmpty(Tell.ended, this.#lastCall);
  }
}
