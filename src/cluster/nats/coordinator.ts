import type { KvWatchEntry } from '@nats-io/kv';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import { BrokerError } from '../../core/errors.ts';
import type {
  AcquiredLeadership,
  Coordinator,
  HeartbeatWatcher,
  LeaseTerm,
  Member,
  MemberAbout,
} from '../contract.ts';
import type { NodeProblems } from '../problems.ts';
import { heartbeatOf, LEADERSHIPS, memberKey, MEMBERS, type LeaseBucket } from './bucket.ts';
import { BucketDamage } from './bucket-damage.ts';
import { watchBucket } from './bucket-watch.ts';
import { probeReach } from './isolation.ts';
import { Leaderships } from './leaderships.ts';
import { FRESH_BEATS, OUT_OF_CONTACT_BEATS, Members } from './members.ts';
import { openBucket, removeOldDeleteMarkers, type BucketOptions } from './open-bucket.ts';
import { OwnLease, type CoordinatorTimes, type Server } from './own-lease.ts';
import { explainDenial } from './permissions.ts';
import { Rejoining } from './rejoining.ts';
import { knownServers } from './server-pool.ts';
import { OwnWitness, type WitnessStreams } from './witness.ts';
import { NatsWitnessStreams, type WitnessCandidate } from './witness-streams.ts';

const DEFAULT_TIMES: CoordinatorTimes = { leaseMs: 2_000, beatMs: 400 };

export interface CoordinatorOptions {
  /** Unique in the cluster; letters, digits, `-` and `_`. */
  readonly id: string;
  readonly times?: CoordinatorTimes;
  /** Returns the report that this node sends with each heartbeat. */
  readonly about?: () => MemberAbout;
  readonly problems?: NodeProblems;
  readonly clock: Clock;
  /** A monotonic clock in ms, which neither an operator nor a time server can move. */
  readonly monotonicMs: () => number;
  readonly log: Log;
}

export interface NatsCoordinatorOptions extends CoordinatorOptions, BucketOptions {
  /** The cluster's other streams. Their state shows whether a server is cut off from its peers. */
  readonly streams?: readonly string[];
  /** The streams that may witness this node's lease. */
  readonly witnessCandidates?: () => readonly WitnessCandidate[];
}

export interface BucketAccess {
  readonly kv: LeaseBucket;
  readonly server: Server;
  readonly witnesses?: WitnessStreams | undefined;
  /** The name of the server that leads the bucket. */
  readonly bucketLeader: () => Promise<string | undefined>;
}

/**
 * Keeps membership and leadership in a JetStream KV bucket. Each node has one lease, on which all its leaderships
 * depend (docs/adr/0021). Rejects with `precondition` when a limit or a missing permission keeps this node from
 * watching the bucket.
 */
export async function openNatsCoordinator(options: NatsCoordinatorOptions): Promise<Coordinator> {
  const { nc } = options;
  const bucket = await openBucket(options);
  const firstWatch = Promise.withResolvers<unknown>();
  const kv: LeaseBucket = {
    get: bucket.get.bind(bucket),
    create: bucket.create.bind(bucket),
    update: bucket.update.bind(bucket),
    delete: bucket.delete.bind(bucket),
    watch: () => {
      const watch = watchBucket(bucket, options);
      watch.then(() => firstWatch.resolve(undefined), firstWatch.resolve);
      return watch;
    },
  };
  const leave = (): void => {
    if (knownServers(nc).length > 1) nc.reconnect().catch(() => undefined);
  };
  const streams = [`KV_${options.bucket}`, ...(options.streams ?? [])];
  const server: Server = { ping: async () => nc.rtt(), reach: () => probeReach(nc, streams), leave };
  const bucketLeader = async (): Promise<string | undefined> =>
    (await bucket.status()).streamInfo.cluster?.leader;
  const witnesses = new NatsWitnessStreams({
    ...options,
    bucketStream: `KV_${options.bucket}`,
    candidates: options.witnessCandidates ?? (() => []),
    leaseMs: (options.times ?? DEFAULT_TIMES).leaseMs,
  });
  const coordinator = await startCoordinator({ kv, server, bucketLeader, witnesses }, options);
  // Other failures of a watch are temporary, and the coordinator tries again.
  const failure = explainDenial(await firstWatch.promise);
  if (failure instanceof BrokerError && failure.kind === 'precondition') {
    await coordinator.close();
    throw failure;
  }
  // Remove the delete markers of nodes that left long ago. This runs in the background, because nothing depends on it.
  removeOldDeleteMarkers(bucket, options).catch(() => undefined);
  return coordinator;
}

/** Joins the cluster that uses this bucket. Resolves when the first heartbeat is stored. */
export async function startCoordinator(
  access: BucketAccess,
  options: CoordinatorOptions,
): Promise<Coordinator> {
  const coordinator = new NatsCoordinator(access, options);
  await coordinator.start();
  return coordinator;
}

class NatsCoordinator implements Coordinator {
  readonly self: Member;
  readonly #options: CoordinatorOptions;
  readonly #times: CoordinatorTimes;
  readonly #kv: LeaseBucket;
  readonly #lease: OwnLease;
  readonly #members: Members;
  readonly #leaderships: Leaderships;
  readonly #rejoining: Rejoining;
  readonly #heartbeatWatchers = new Set<HeartbeatWatcher>();
  /** Resolves when the first watch has delivered all that the bucket had. */
  readonly #loaded = Promise.withResolvers<undefined>();
  #isLoaded = false;
  #timer: Timer | undefined;
  #ticking: Promise<void> = Promise.resolve();
  #updatedAt: number;
  #restartedAt = -Infinity;
  #updates: { stop(): void } | undefined;
  #watching: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;

  constructor(access: BucketAccess, options: CoordinatorOptions) {
    this.#options = options;
    this.#kv = access.kv;
    this.#times = options.times ?? DEFAULT_TIMES;
    this.self = { id: options.id };
    const shared = { ...options, ...access, self: options.id, times: this.#times };
    const { witnesses } = access;
    this.#lease = new OwnLease({
      ...shared,
      witness: witnesses && new OwnWitness({ ...shared, witnesses }),
      about: () => options.about?.(),
      termEnded: (reason) => this.#leaderships.loseAll(reason),
      renewed: () => this.#members.noteContact(),
      heldAgain: () => this.#leaderships.notify(),
    });
    this.#members = new Members(shared);
    this.#rejoining = new Rejoining(this.#lease.term, this.#times);
    const damage = new BucketDamage({ ...shared, isClosed: () => this.#stopping() });
    this.#leaderships = new Leaderships({
      ...shared,
      lease: this.#lease,
      members: this.#members,
      knowsMembers: () => this.#rejoining.mayLead(this.#lease.term, options.monotonicMs()),
      onMissing: (keys) => damage.report(keys),
    });
    this.#updatedAt = options.monotonicMs();
  }

  async start(): Promise<void> {
    await this.#lease.start();
    this.#watching = this.#watchBucket();
    this.#arm();
  }

  members(): readonly Member[] {
    const about = this.#options.about?.();
    const self = about === undefined ? this.self : { ...this.self, about };
    return this.#members.list().map((member) => (member.id === self.id ? self : member));
  }

  get hasLease(): boolean {
    return this.#lease.held;
  }

  get leaseTerm(): LeaseTerm {
    return { id: this.self.id, term: this.#lease.term, revision: this.#lease.revision };
  }

  hasEnded(term: LeaseTerm): Promise<boolean> {
    return this.#members.end(term).catch(unavailable);
  }

  watchOwnHeartbeats(seen: HeartbeatWatcher): () => void {
    this.#heartbeatWatchers.add(seen);
    return () => void this.#heartbeatWatchers.delete(seen);
  }

  watchReports(seen: (member: Member) => void): () => void {
    this.#members.reportWatchers.add(seen);
    return () => void this.#members.reportWatchers.delete(seen);
  }

  announce(): void {
    this.#lease.renewSoon();
  }

  watchMembers(seen: (members: readonly Member[]) => void): () => void {
    this.#members.watchers.add(seen);
    return () => void this.#members.watchers.delete(seen);
  }

  watchLeaderships(seen: () => void): () => void {
    this.#leaderships.watchers.add(seen);
    return () => void this.#leaderships.watchers.delete(seen);
  }

  async acquire(name: string): Promise<AcquiredLeadership | undefined> {
    // Acquire nothing until the members are loaded. A new leader treats a node that it does not know as gone: it requeues
    // that node's messages, and may drop its queues.
    if (!this.#isLoaded) await within(this.#options.clock, this.#times.leaseMs, this.#loaded.promise);
    if (this.#closing !== undefined) throw new BrokerError('draining', 'The cluster coordinator is closed');
    if (!this.#isLoaded)
      throw new BrokerError(
        'unavailable',
        'Cannot acquire leadership: this node has not read the members yet',
      );
    return this.#leaderships.take(name).catch(unavailable);
  }

  async leaderOf(name: string): Promise<Member | undefined> {
    const id = await this.#leaderships.leaderOf(name).catch(unavailable);
    return id === undefined ? undefined : { id };
  }

  ledForMs(name: string): number {
    return this.#isWatchSilent ? 0 : this.#leaderships.ledForMs(name);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#timer?.cancel();
    this.#loaded.resolve(undefined);
    await Promise.all([this.#ticking, this.#lease.stop()]);
    await this.#leaderships.releaseAll();
    // Deleting the key tells the other nodes at once. If that fails, they notice when the lease expires.
    await this.#kv.delete(memberKey(this.self.id)).catch(() => undefined);
    this.#leaderships.loseAll('The cluster coordinator is closed');
    this.#updates?.stop();
    await this.#watching;
    this.#members.watchers.clear();
    this.#leaderships.watchers.clear();
  }

  #arm(): void {
    const { beatMs } = this.#times;
    const isUrgent = this.#isWatchSilent || this.#members.isAnyOverdue;
    this.#timer = this.#options.clock.after(isUrgent ? beatMs / 2 : beatMs, () => {
      this.#ticking = this.#tick().finally(() => {
        if (this.#closing === undefined) this.#arm();
      });
    });
  }

  get #isWatchSilent(): boolean {
    return this.#options.monotonicMs() - this.#updatedAt > this.#times.beatMs * FRESH_BEATS;
  }

  async #tick(): Promise<void> {
    // Read the members' keys directly while the watch is silent. A new watch needs a leader for all of JetStream, and NATS
    // may place it on a silent server, whereas reads need only the bucket's leader.
    if (this.#isWatchSilent) void this.#members.refresh();
    const now = this.#options.monotonicMs();
    // The watch has delivered nothing for several intervals, not even this node's own heartbeats, so it is restarted.
    if (now - Math.max(this.#updatedAt, this.#restartedAt) > this.#times.beatMs * OUT_OF_CONTACT_BEATS) {
      this.#restartedAt = now;
      this.#updates?.stop();
    }
    await this.#members.endExpiredLeases();
    await this.#leaderships.releaseOrphaned();
  }

  /** Watches the bucket, and restarts the watch whenever it ends, until this coordinator is closed. */
  async #watchBucket(): Promise<void> {
    while (this.#closing === undefined) {
      try {
        const updates = await this.#kv.watch();
        this.#updates = updates;
        if (this.#stopping()) return;
        for await (const entry of updates) this.#onUpdate(entry);
      } catch (error) {
        this.#options.log.debug('Failed to watch the cluster membership; retrying', { error: String(error) });
      }
      if (this.#stopping()) return;
      await new Promise<void>((resolve) => this.#options.clock.after(this.#times.beatMs, resolve));
    }
  }

  /** A method, so that TypeScript does not assume that the value is unchanged after an `await`. */
  #stopping(): boolean {
    return this.#closing !== undefined;
  }

  #onUpdate(entry: KvWatchEntry): void {
    this.#updatedAt = this.#options.monotonicMs();
    this.#members.noteContact();
    if (entry.key.startsWith(MEMBERS)) this.#members.onUpdate(entry);
    else if (entry.key.startsWith(LEADERSHIPS)) this.#leaderships.onUpdate(entry);
    // The first entry with `isUpdate` ends the loading, because the client also sets that flag on the last of the stored
    // entries.
    this.#isLoaded ||= entry.isUpdate;
    if (this.#isLoaded) this.#loaded.resolve(undefined);
    if (entry.key !== memberKey(this.self.id)) return;
    const { term = 0, about = {} } = heartbeatOf(entry) ?? {};
    if (this.#rejoining.noteOwnHeartbeat(term, this.#updatedAt)) this.#leaderships.notify();
    for (const seen of this.#heartbeatWatchers) seen(about, entry.created.getTime());
  }
}

function unavailable(error: unknown): never {
  if (error instanceof BrokerError) throw error;
  const why = error instanceof Error ? error.message : String(error);
  throw new BrokerError('unavailable', `NATS request failed: ${why}`, { cause: error });
}
