import type { Clock, Timer } from '../../base/clock.ts';
import { NumberMap } from '../../base/number-map.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError, isOutage } from '../../core/errors.ts';
import type { GroupLock } from '../../core/lock-types.ts';
import type { Delivery, LeaseToken, SettleRequest, SettleResult } from '../../core/queue-types.ts';
import type { EarlyEntry, ReclaimedLease } from '../../core/reclaim-types.ts';
import { asUnknown, type Claim, type ClaimAnswer, type Partition } from '../partitions/partition.ts';
import { REPEATABLE, type Routes } from './route.ts';
import { LockedLeases, type LockedLeasesParts } from './locked-leases.ts';
import { LostLeases, type Ending, type LostLeasesParts } from './lost-leases.ts';
import { SeenLeaders } from './seen-leaders.ts';
import type { Coordinator } from '../contract.ts';
import type { ArrivedCalls } from './arrived-calls.ts';

/** How long a node waits before it asks a leader to confirm that its settlements are stored, or attaches again after a broken link. */
const CONFIRM_AFTER_MS = 250;

export interface HoldingsParts extends LostLeasesParts, LockedLeasesParts {
  readonly coordinator: Pick<Coordinator, 'self' | 'leaseTerm' | 'hasLease' | 'watchReports'>;
  readonly routes: Routes;
  readonly arrived: Pick<ArrivedCalls, 'earliestIn'>;
  /** See `RouteParts`. */
  readonly clock: Clock;
}

/** The leases without a deadline of one queue and its message groups. */
interface HeldQueue {
  readonly name: ChannelName;
  readonly partition: number;
  /** The delivery attempt of each message, by its sequence. */
  readonly attempts: NumberMap<number>;
}

/** A settlement, a delivery with a deadline or the entry of an early delivery, which a crash of the leader could still undo. */
interface Unconfirmed {
  readonly queue: ChannelName;
  readonly request?: SettleRequest;
  readonly leases?: readonly ReclaimedLease[];
  readonly lock?: GroupLock | undefined;
  readonly entry?: EarlyEntry;
  /** Whether the current leader has applied this settlement or delivery. */
  isApplied: boolean;
}

const NOTHING_REFUSED: SettleResult = { refused: [] };

/**
 * Tracks what this node's clients hold: their leases, their locks, and their settlements until these are stored. Each time
 * the node attaches to a partition's leader, it sends all of these as its claim, so that its clients do not notice a new
 * leader or a broken link. See docs/adr/0090.
 */
export class Holdings {
  readonly #parts: HoldingsParts;
  readonly #queues = new Map<ChannelName, HeldQueue>();
  /** By partition, in the order in which they were made. */
  readonly #unconfirmed = new Map<number, Set<Unconfirmed>>();
  readonly #timers = new Map<number, Timer>();
  /** The calls that end leases and have no answer yet. */
  readonly #ending = new Set<Promise<unknown>>();
  /** By partition: resolves when the answer to the last claim has been handled. */
  readonly #claims: Promise<void>[] = [];
  /** By partition: the latest term of this node's lease in which a leader that had this node's claim answered a call. */
  readonly #terms: number[] = [];
  /** By partition: the epoch of the last leader that has answered a claim. */
  readonly #epochs: number[] = [];
  readonly #seen = new SeenLeaders();
  readonly #unwatch: (() => void) | undefined;
  readonly #lost: LostLeases;
  readonly #locked: LockedLeases;
  #claimCount = 0;
  #isClosed = false;

  constructor(parts: HoldingsParts) {
    this.#parts = parts;
    this.#lost = new LostLeases(parts);
    this.#locked = new LockedLeases(parts);
    // Forget the leases of a deleted queue, because a new queue of the same name may reuse their sequences.
    parts.catalog.watchChannels(({ kind, name, was, is }) => {
      if (kind !== 'queue' || was === undefined || is?.incarnation === was.incarnation) return;
      this.#queues.delete(name);
      const unconfirmed = this.#unconfirmed.get(was.partition);
      // Keep early deliveries that carry a journal entry. Without the entry, the next leader would take the publisher's
      // retry for a new send, and store it in another queue.
      for (const one of unconfirmed ?? [])
        if (one.queue === name && one.entry === undefined) unconfirmed?.delete(one);
    });
    this.#unwatch = parts.coordinator.watchReports?.((member) => this.#seen.note(member));
    parts.routes.onConnect = (number, partition, epoch) => this.#claimAt(number, partition, epoch);
  }

  keepEntry(partition: number, entry: EarlyEntry): void {
    this.#remember({ name: entry.queue, partition }, { entry });
  }

  /**
   * Notes the deliveries whose tokens this node has received before. For background work, whose leases are not tracked, call
   * this instead of `received`.
   */
  noteReissued(deliveries: readonly Delivery[]): void {
    const [first] = deliveries;
    const held = first && this.#queues.size > 0 ? this.#queueOf(first.channel)?.attempts : undefined;
    for (const one of deliveries)
      if (held?.get(one.sequence) === one.attempt || this.#lost.has(one)) this.#lost.noteReissued(one);
  }

  /**
   * Tracks deliveries of one queue. Call it before a client gets them. Deliveries without a lease are tracked only if they
   * come from another node or were dispatched early.
   */
  received(deliveries: readonly Delivery[], isRemoteOrEarly: boolean, lock?: GroupLock): void {
    this.noteReissued(deliveries);
    if (lock !== undefined) this.#locked.add(lock, deliveries);
    const [first] = deliveries;
    const queue =
      first && (isRemoteOrEarly || first.leaseEndsAt !== undefined)
        ? this.#queueOf(first.channel)
        : undefined;
    if (queue === undefined) return;
    const endsAt = first?.leaseEndsAt;
    if (endsAt === 0) {
      this.#queues.set(queue.name, queue);
      for (const { sequence, attempt } of deliveries) {
        // A higher attempt means that the earlier lease has ended. Only suspect a loss, because the answer to a settlement
        // of that lease may still arrive.
        const earlier = attempt > 1 ? (queue.attempts.get(sequence) ?? attempt) : attempt;
        if (earlier < attempt) this.#lost.suspect({ channel: queue.name, sequence, attempt: earlier });
        queue.attempts.set(sequence, attempt);
      }
      return;
    }
    const tokens = deliveries.map(({ sequence, attempt }) => ({ channel: queue.name, sequence, attempt }));
    // Remember a delivery without a lease as an acknowledgement. A leader on another node removes such a message only when
    // this node has acknowledged it.
    if (endsAt === undefined) this.#remember(queue, { request: { tokens, settlement: { kind: 'ack' } } });
    else this.#remember(queue, { leases: tokens.map((token) => ({ ...token, endsAt })), lock });
  }

  /**
   * Sets the attempt of each lost lease's token to 0, which no delivery has, so that the leader refuses the token. After a
   * leader's crash, the original token may name another node's lease.
   */
  withoutLost<T extends LeaseToken>(tokens: readonly T[], how: Ending): readonly T[] {
    const isLost = (token: T): boolean => this.#lost.forbids(token, how) && !this.#holds(token);
    return tokens.some(isLost) ? tokens.map((one) => (isLost(one) ? { ...one, attempt: 0 } : one)) : tokens;
  }

  /**
   * Waits for a settlement's answer, and updates the tracked leases. If no leader answers, this node keeps the settlement
   * for the next leader. The caller then gets the error only if the settlement is durable, includes leases that this node
   * does not track, or this node has closed.
   */
  async settling(request: SettleRequest, answer: Promise<SettleResult>): Promise<SettleResult> {
    const { tokens, settlement, durable = false } = request;
    if (settlement.kind === 'extend' && !(settlement.leaseMs > 0)) return answer;
    const claims = this.#claimCount;
    const { reissues } = this.#lost;
    const term = this.#validTerm;
    const onAnswer = (result: SettleResult): SettleResult => {
      const refused = result.refused.length === 0 ? undefined : new Set(result.refused);
      const applied = refused === undefined ? tokens : tokens.filter((_, i) => !refused.has(i));
      if (settlement.kind !== 'extend') this.#locked.forget(applied);
      // Remember an extension even if it is already stored. A claim repeats earlier extensions, and this extension must be
      // applied after them.
      if (durable && settlement.kind !== 'extend') this.#forget(applied);
      else {
        const leases = this.#forget(applied, true);
        for (const { partition } of leases.keys()) this.#answeredIn(term, partition);
        // If a claim was made meanwhile, do not count the settlement as applied, because the answer may be from a former
        // leader.
        this.#settled(request, leases, claims === this.#claimCount);
      }
      return result;
    };
    const onFailure = (caught: unknown): SettleResult => {
      if (!isOutage(caught)) throw caught;
      const kept = this.#settled(request, this.#forget(tokens), false);
      if (durable && kept > 0 && BrokerError.from(caught).kind === 'unavailable') throw asUnknown(caught);
      if (kept < tokens.length || durable || this.#isClosed) throw caught;
      return NOTHING_REFUSED;
    };
    const result = await this.#whileEnding(answer.then(onAnswer, onFailure));
    if (result.refused.length === 0) return result;
    const refused = result.refused.map((i) => tokens[i] as LeaseToken);
    await Promise.all(
      refused.flatMap(({ channel }) => this.#claims[this.#queueOf(channel)?.partition ?? -1] ?? []),
    );
    this.#forgetEnded(refused, reissues);
    if (settlement.kind !== 'nack') this.#lost.check(refused);
    return result;
  }

  /** Waits for the answer to a send or a commit, and stops tracking the leases that `endedBy` finds in that answer. */
  ending<T>(answer: Promise<T>, endedBy: (result: T) => readonly LeaseToken[]): Promise<T> {
    const followed = answer.then((result) => {
      const ended = endedBy(result);
      this.#forget(ended);
      this.#locked.forget(ended);
      return result;
    });
    return this.#whileEnding(followed);
  }

  holdsAny(partition: number): boolean {
    if (this.#unconfirmed.has(partition) || this.#locksIn(partition).length > 0) return true;
    if (this.#locked.in(partition).length > 0) return true;
    return [...this.#queues.values()].some((queue) => queue.partition === partition);
  }

  /** Resolves when the partition's leader has stored the settlements so far. Never rejects: after a failure it tries again later. */
  async confirm(number: number): Promise<void> {
    const call = async (partition: Partition): Promise<void> => {
      const unconfirmed = this.#unconfirmed.get(number);
      const asked = [...(unconfirmed ?? [])];
      const term = this.#validTerm;
      await partition.confirm(asked.flatMap(({ request = [], isApplied }) => (isApplied ? [] : request)));
      this.#answeredIn(term, number);
      for (const one of asked) unconfirmed?.delete(one);
      if (this.#unconfirmed.get(number)?.size === 0) this.#unconfirmed.delete(number);
    };
    await this.#parts.routes.run(number, call, REPEATABLE).catch(() => {
      if (this.holdsAny(number)) this.#confirmSoon(number);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch?.();
    for (const timer of this.#timers.values()) timer.cancel();
  }

  /**
   * The current term of this node's lease. It is 0 while the node has no lease, because a new leader might then not wait for
   * the node's claim.
   */
  get #validTerm(): number {
    const { coordinator } = this.#parts;
    return coordinator.hasLease === false ? 0 : coordinator.leaseTerm.term;
  }

  /**
   * Notes that the leader answered a call made in this term. A link can outlast a term, and without this note the next claim
   * would wrongly conclude that the node had been away.
   */
  #answeredIn(term: number, partition: number): void {
    if (term <= (this.#terms[partition] ?? term)) return;
    // Update the term only after the last claim's answer is handled, because `#findLost` compares that answer with the
    // earlier term.
    void this.#claims[partition]?.then(
      () => (this.#terms[partition] = Math.max(term, this.#terms[partition] ?? 0)),
    );
  }

  #queueOf(channel: ChannelName): HeldQueue | undefined {
    const { catalog } = this.#parts;
    const name = catalog.baseOf(channel) ?? channel;
    const partition = catalog.queueAt(name)?.partition;
    if (partition === undefined) return undefined;
    return this.#queues.get(name) ?? { name, partition, attempts: new NumberMap() };
  }

  #holds({ channel, sequence, attempt }: LeaseToken): boolean {
    return this.#queueOf(channel)?.attempts.get(sequence) === attempt;
  }

  /**
   * Stops tracking these leases, and returns by queue those that this node held. With `withUntracked`, it returns the other
   * tokens too.
   */
  #forget(
    tokens: readonly LeaseToken[],
    withUntracked = false,
  ): ReadonlyMap<HeldQueue, readonly LeaseToken[]> {
    const forgotten = new Map<HeldQueue, LeaseToken[]>();
    let last: ChannelName | undefined;
    let queue: HeldQueue | undefined;
    for (const token of tokens) {
      const { channel, sequence, attempt } = token;
      this.#lost.endSuspicion(token);
      if (channel !== last) queue = this.#queueOf(channel);
      last = channel;
      if (queue === undefined) continue;
      if (queue.attempts.get(sequence) === attempt) queue.attempts.delete(sequence);
      else if (!withUntracked) continue;
      if (queue.attempts.size === 0) this.#queues.delete(queue.name);
      if (!forgotten.has(queue)) forgotten.set(queue, []);
      forgotten.get(queue)?.push({ channel: queue.name, sequence, attempt });
    }
    return forgotten;
  }

  /**
   * Stops tracking leases that a leader has reported as ended. If a token was received again after `reissues` had the value
   * `since`, it names a new lease, which stays tracked.
   */
  #forgetEnded(tokens: readonly LeaseToken[], since: number): void {
    this.#forget(tokens.filter((token) => !this.#lost.isReissued(token, since)));
  }

  #whileEnding<T>(answer: Promise<T>): Promise<T> {
    if (this.#queues.size === 0) return answer;
    const end = (): void => void this.#ending.delete(answer);
    this.#ending.add(answer);
    answer.then(end, end);
    return answer;
  }

  /** Remembers the settlement of these leases until a leader confirms that it is stored. Returns the number of leases. */
  #settled(
    { settlement, report }: SettleRequest,
    leases: ReadonlyMap<HeldQueue, readonly LeaseToken[]>,
    isApplied: boolean,
  ): number {
    let count = 0;
    for (const [queue, tokens] of leases) {
      this.#remember(queue, { request: { tokens, settlement, report }, isApplied });
      count += tokens.length;
    }
    return count;
  }

  #remember({ name, partition }: Omit<HeldQueue, 'attempts'>, step: Partial<Unconfirmed>): void {
    const unconfirmed = this.#unconfirmed.get(partition) ?? new Set();
    this.#unconfirmed.set(partition, unconfirmed.add({ queue: name, isApplied: true, ...step }));
    this.#confirmSoon(partition);
  }

  #confirmSoon(partition: number): void {
    if (this.#isClosed || this.#timers.has(partition)) return;
    const timer = this.#parts.clock.after(CONFIRM_AFTER_MS, () => {
      this.#timers.delete(partition);
      void this.confirm(partition);
    });
    this.#timers.set(partition, timer);
  }

  /**
   * Sends this node's claim, as the first call on a new connection to a leader. The call fails only if the connection has
   * ended.
   */
  #claimAt(number: number, partition: Partition, epoch: number): void {
    this.#claimCount++;
    if (this.#wasAway(number) && this.#seen.hasBetween(number, this.#epochs[number] ?? epoch, epoch))
      this.#giveUp(number);
    const claim = this.#claimOf(number);
    const { reissues } = this.#lost;
    for (const one of this.#unconfirmed.get(number) ?? []) one.isApplied = false;
    this.#claims[number] = partition.reclaim(claim).then(
      (answer) => {
        this.#epochs[number] = epoch;
        return answer && this.#findLost(number, claim, answer, reissues);
      },
      () => undefined,
    );
    // When the connection ends, attach again even if this node holds nothing. The leader keeps the deliveries that were in
    // transit until the node's next claim.
    void partition.ended.then(() => this.#confirmSoon(number));
  }

  #wasAway(partition: number): boolean {
    const { term } = this.#parts.coordinator.leaseTerm;
    return term !== (this.#terms[partition] ?? term);
  }

  /**
   * Treats this node's leases and settlements in the partition as lost, instead of claiming them. A leader that this node
   * never reached has requeued those messages, and may have given their tokens to other nodes. The next leader could not
   * tell whose claim is right.
   */
  #giveUp(partition: number): void {
    const { held, settled } = this.#claimOf(partition);
    const unconfirmed = this.#unconfirmed.get(partition);
    for (const one of unconfirmed ?? []) if (one.request !== undefined) unconfirmed?.delete(one);
    this.#forget(held);
    this.#lost.add(
      partition,
      { held, settled: settled.flatMap(({ tokens }) => tokens) },
      this.#lost.reissues,
    );
  }

  #claimOf(partition: number): Claim {
    const held: LeaseToken[] = [];
    for (const queue of this.#queues.values())
      if (queue.partition === partition)
        for (const [sequence, attempt] of queue.attempts)
          held.push({ channel: queue.name, sequence, attempt });
    const unconfirmed = [...(this.#unconfirmed.get(partition) ?? [])];
    const locks = this.#locksIn(partition);
    const ids = new Set(locks.map(({ id }) => id));
    const leased = unconfirmed.flatMap(({ leases = [], lock }) => (!lock || ids.has(lock.id) ? leases : []));
    const settled = unconfirmed.flatMap(({ request = [] }) => request);
    const entries = unconfirmed.flatMap(({ entry = [] }) => entry);
    const underLocks = this.#locked.in(partition);
    return { node: this.#parts.coordinator.self.id, held, leased, settled, locks, underLocks, entries };
  }

  /**
   * Works out from a claim's answer which leases this node has lost. A lease that is reported as ended may have been ended
   * by one of this node's own unanswered calls, and only a numbered call's answer shows that. Without call numbers, the
   * lease counts as lost if this node's term has ended, because a former leader will then have requeued its message.
   */
  async #findLost(
    partition: number,
    { settled }: Claim,
    { isLate, ended }: ClaimAnswer,
    since: number,
  ): Promise<void> {
    const wasAway = this.#wasAway(partition);
    this.#terms[partition] = this.#parts.coordinator.leaseTerm.term;
    // If the claim is late or this node was away, treat its settlements as undone. Even with a claim in time, an
    // intermediate leader may have requeued their messages.
    const undone = isLate || wasAway ? settled.flatMap(({ tokens }) => tokens) : [];
    if (isLate) {
      this.#forgetEnded(ended, since);
      this.#lost.add(partition, { held: ended, settled: undone }, since);
    } else if (wasAway || ended.length > 0) {
      for (const token of ended) if (this.#holds(token)) this.#lost.suspect(token);
      await Promise.allSettled(this.#ending);
      const lost = ended.filter((token) => this.#lost.endSuspicion(token));
      this.#forgetEnded(lost, since);
      this.#lost.add(partition, { held: lost, settled: undone }, since);
    }
  }

  /**
   * Returns the locks to claim in this partition. That includes an expired lock, if an unanswered call arrived before the
   * lock ended.
   */
  #locksIn(partition: number): Claim['locks'] {
    const { locks, catalog, arrived } = this.#parts;
    const own = locks.held().filter(({ queue }) => catalog.queueAt(queue)?.partition === partition);
    const since = own.length === 0 ? Infinity : arrived.earliestIn(partition);
    return own.filter(({ endsAt }) => endsAt > since);
  }
}
