import { hostname } from 'node:os';
import { within } from '../../base/within.ts';
import { BrokerError } from '../../core/errors.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { AcquiredLeadership, MemberAbout } from '../contract.ts';
import { closedOrCutOff } from '../cut-off.ts';
import { pause } from '../held-calls.ts';
import { leadershipNameOf } from './leadership-name.ts';
import {
  CAUGHT_UP_LAG_MAX,
  PartitionReplica,
  type Opened,
  type ReplicaParts,
  type Service,
} from './replica.ts';
import { controllerReportOf, type ControllerReport } from './reports.ts';

/** How often a follower asks for the leadership while it knows of no leader with a valid node lease. */
const POLL_MS = 150;
/** How long a follower waits for each follower that is ahead of it in line, before it asks for the leadership. */
const HEAD_START_MS = 2 * POLL_MS;
/** How often a stopping leader checks whether a follower has caught up. */
const SUCCESSOR_POLL_MS = 20;

/** `loading`: the follower has not caught up yet, or has not checked its configuration. */
export type FollowerPhase = 'loading' | 'standby' | 'draining';

export interface ElectionParts extends Pick<
  ReplicaParts<Service>,
  'coordinator' | 'openJournal' | 'openBroker' | 'clock' | 'log'
> {
  /** Called once, when it is clear that this node is not the leader at first. The election waits for it. */
  readonly startStandby?: () => Promise<void>;
  /** Called once, when this node starts to lead. */
  readonly lead?: (opened: Opened) => void;
  /** A monotonic clock, in ms. */
  readonly monotonicMs: () => number;
}

interface ElectionRules {
  readonly isGateway: boolean;
  /** While this is false, the node only follows. It reports itself as a gateway, so that nodes of any release do not wait for it. */
  readonly mayLead?: () => boolean;
  /**
   * Whether the node has checked its configuration. Until then it counts as loading, and leads only if no follower is ready.
   * It must be able to lead then, because the check needs a leader.
   */
  readonly isChecked?: () => boolean;
}

/**
 * Decides when this node's replica of the controller partition acquires the leadership. Every node except a gateway follows the
 * controller, and a leader stays until it stops or is fenced. A replica that fails before it serves is replaced by a new one.
 */
export class ControllerElection {
  readonly #host = hostname();
  readonly #isGateway: boolean;
  readonly #mayLead: () => boolean;
  readonly #isChecked: () => boolean;
  readonly #leading = Promise.withResolvers<Opened>();
  readonly #failed = Promise.withResolvers<never>();
  readonly #lost = Promise.withResolvers<string>();
  readonly #resigned: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #closed: PromiseWithResolvers<void> = Promise.withResolvers();
  #wake: PromiseWithResolvers<void> = Promise.withResolvers();
  #parts: ElectionParts | undefined;
  #replica: PartitionReplica<Service> | undefined;
  #running = Promise.resolve();
  #hasCaughtUp = false;
  #hasLed = false;
  #isCancelled = false;
  /** Since when the partition has been seen without a leader. */
  #leaderlessSince: number | undefined;

  constructor({ isGateway, mayLead = () => true, isChecked = () => true }: ElectionRules) {
    this.#isChecked = isChecked;
    this.#mayLead = mayLead;
    this.#isGateway = isGateway;
    // Avoid unhandled rejections: only a node that is still starting awaits these promises.
    for (const { promise } of [this.#leading, this.#failed]) promise.catch(() => undefined);
  }

  /** Resolves when this node leads. Rejects when the election is cancelled before that. */
  get leading(): Promise<Opened> {
    return this.#leading.promise;
  }

  /** Rejects the first time that this node, as the leader, cannot open the partition, or when `startStandby` fails. */
  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  /** Resolves with the reason when this node has led and leads no longer. Its connectors cannot follow again, so it must restart. */
  get lost(): Promise<string> {
    return this.#lost.promise;
  }

  get leadership(): AcquiredLeadership | undefined {
    return this.#replica?.leadership;
  }

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  get phase(): FollowerPhase {
    if (this.#isCancelled) return 'draining';
    return this.#isReady ? 'standby' : 'loading';
  }

  /** Whether this node's replica has the controller's present state: it leads, or it follows and has caught up. */
  get hasPresentState(): boolean {
    return this.leadership === undefined ? this.#hasCaughtUp : this.#hasLed;
  }

  get #isReady(): boolean {
    return this.#hasCaughtUp && this.#isChecked();
  }

  /** Whether this node leads, and a follower will take over as soon as it resigns. */
  get hasSuccessor(): boolean {
    return this.leadership !== undefined && this.#caughtUpFollowers().length > 0;
  }

  /** What this node tells the other members. See `ControllerReport`. */
  about(): MemberAbout {
    const epoch = this.leadership?.epoch ?? 0;
    if (this.leadership?.held === true) return { host: this.#host, role: 'owner', epoch, lag: 0 };
    const role = (this.#isGateway || !this.#mayLead()) && !this.#isCancelled ? 'gateway' : this.phase;
    return { host: this.#host, role, epoch, lag: this.#replica?.lag ?? 0 };
  }

  start(parts: ElectionParts): void {
    this.#parts = parts;
    this.#running = this.#run(parts).catch((error: unknown) => this.#failed.reject(error));
  }

  /** This node will not become the leader from now on. If it leads already, it goes on until `handOver` or `close`. */
  cancel(): void {
    this.#isCancelled = true;
    this.#leading.reject(
      new BrokerError('draining', 'The broker was stopped while waiting to become the leader'),
    );
    if (!this.#hasLed) this.#replica?.stop();
    this.#wake.resolve();
  }

  /** Goes on serving, for `graceMs` at most, until a follower is caught up and no checkpoint is running. Call `close` next. */
  async handOver(graceMs: number): Promise<void> {
    const [parts, replica] = [this.#parts, this.#replica];
    if (parts === undefined || replica?.service === undefined) return;
    const { clock, monotonicMs } = parts;
    const endsAt = monotonicMs() + graceMs;
    const isCatchingUp = (): boolean => this.#others().some(({ role }) => role === 'loading');
    while (!this.hasSuccessor && isCatchingUp() && !replica.isStopping && monotonicMs() < endsAt)
      await pause(clock, SUCCESSOR_POLL_MS);
    if (!this.hasSuccessor) return;
    replica.handOver();
    await within(clock, Math.max(0, endsAt - monotonicMs()), this.#resigned.promise);
  }

  /** Closes the partition and releases its leadership. Nothing may use its broker any more. */
  async close(): Promise<void> {
    this.cancel();
    this.#replica?.stop();
    this.#closed.resolve();
    const replica = this.#replica;
    await this.#running;
    if (this.#parts !== undefined && replica !== undefined) await closedOrCutOff(this.#parts, replica.done);
    if (this.#hasLed) this.#lost.resolve('released');
  }

  async #run(parts: ElectionParts): Promise<void> {
    const { coordinator, clock } = parts;
    const wake = (): void => this.#wake.resolve();
    const watches = [coordinator.watchLeaderships(wake), coordinator.watchMembers(wake)];
    let standingBy: Promise<void> | undefined;
    try {
      while (!this.#isCancelled && !this.#hasLed) {
        this.#wake = Promise.withResolvers();
        if (!this.#isGateway) await this.#campaign(parts);
        if (this.leadership === undefined && !(this.#isCancelled as boolean))
          await (standingBy ??= parts.startStandby?.());
        const ledForMs = coordinator.ledForMs?.(leadershipNameOf(CONTROLLER)) ?? 0;
        await within(clock, ledForMs > 0 ? ledForMs : POLL_MS, this.#wake.promise);
      }
    } finally {
      for (const unwatch of watches) unwatch();
    }
  }

  async #campaign(parts: ElectionParts): Promise<void> {
    const followers = this.#caughtUpFollowers();
    // Leave the leadership to a caught-up follower, or the whole cluster would wait for this node's replay.
    const mayAcquire = this.#mayLead() && (this.#isReady || followers.length === 0);
    const replica = (this.#replica ??= this.#newReplica(parts, mayAcquire));
    if (mayAcquire && replica.leadership === undefined && (await this.#isNextInLine(parts, followers)))
      await replica.acquire();
  }

  /**
   * Whether it is this follower's turn to ask for the leadership. Followers line up by their ids, because NATS may grant
   * two simultaneous requests, and then both nodes lose the leadership.
   */
  async #isNextInLine({ coordinator, monotonicMs }: ElectionParts, followers: string[]): Promise<boolean> {
    const ahead = followers.filter((id) => id < coordinator.self.id).length;
    if (ahead === 0) return true;
    const isLeaderless = await coordinator.leaderOf(leadershipNameOf(CONTROLLER)).then(
      (leader) => leader === undefined,
      () => undefined,
    );
    if (isLeaderless === undefined) return false;
    this.#leaderlessSince = isLeaderless ? (this.#leaderlessSince ?? monotonicMs()) : undefined;
    return (
      this.#leaderlessSince !== undefined && monotonicMs() - this.#leaderlessSince >= ahead * HEAD_START_MS
    );
  }

  #newReplica(parts: ElectionParts, acquireFirst: boolean): PartitionReplica<Service> {
    const replica: PartitionReplica<Service> = new PartitionReplica(
      CONTROLLER,
      {
        ...parts,
        serve: (opened) => this.#serve(parts, opened),
        changed: () => {
          // A follower that falls behind under load keeps the role `standby`, and stays ready. The other nodes see its lag.
          this.#hasCaughtUp = !replica.isStopping && (this.#hasCaughtUp || replica.isCaughtUp);
          parts.coordinator.announce();
        },
        failedAsLeader: (error) => this.#failed.reject(error),
      },
      { acquireFirst },
    );
    void replica.done.then(() => {
      this.#replica = undefined;
      this.#wake.resolve();
    });
    return replica;
  }

  #serve({ coordinator, lead, log }: ElectionParts, opened: Opened): Service {
    lead?.(opened);
    log.info('This node is now the leader', { node: coordinator.self.id, epoch: opened.leadership.epoch });
    this.#hasLed = true;
    this.#leading.resolve(opened);
    return {
      // Connectors use the controller's broker directly, so it stays open until they have stopped.
      end: (lostBecause) => {
        if (lostBecause !== undefined) this.#lost.resolve(lostBecause);
        this.#resigned.resolve();
        return this.#closed.promise;
      },
    };
  }

  #others(): ControllerReport[] {
    const { coordinator } = this.#parts ?? {};
    const members = coordinator?.members().filter(({ id }) => id !== coordinator.self.id) ?? [];
    return members.map(controllerReportOf);
  }

  #caughtUpFollowers(): string[] {
    return this.#others().flatMap(({ id, role, lag }) =>
      role === 'standby' && lag < CAUGHT_UP_LAG_MAX ? id : [],
    );
  }
}
