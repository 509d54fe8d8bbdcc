import { silentLog } from '../../../src/base/log.ts';
import { openBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { PeerPartitions } from '../../../src/core/ports/peer-partitions.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { MemoryJournal } from '../../../src/journal/memory/memory-journal.ts';
import { SimulatedSubjects } from '../../support/simulated/subjects.ts';
import { ProcessClock, SimulatedTime, type ClockFaults } from '../../support/simulated/time.ts';
import { BaseWorld, type BaseWorldOptions } from '../base-world.ts';
import { Disasters } from '../disasters.ts';
import { Violation } from '../history.ts';
import { FIFO, PLAIN } from '../queues.ts';
import { Calls } from './calls.ts';
import { Catalogs } from './catalogs.ts';
import { Changes } from './changes.ts';
import { baseOf, ON_CONTROLLER, DEAD, LOCKED, PROBE_PREFIX, SET_UP, SPARE, TAP, WORK } from './channels.ts';
import { Ending } from './ending.ts';
import { Ledger } from './ledger.ts';
import { LockedGroups } from './locked-groups.ts';
import type { Member } from './member.ts';
import { mishapsOf } from './mishaps.ts';
import { PartitionedProcess, type Connectors, type MemberParts } from './node.ts';
import { Outage } from './outage.ts';
import { Remakes } from './remakes.ts';
import { Traffic } from './traffic.ts';
import { WrongClock } from './wrong-clock.ts';
import { InTime } from './in-time.ts';

/** How long faults are injected, and the longest pause between two client jobs. */
const TROUBLE_MS = 3_000;
const PAUSE_MS_MAX = 70;
const SET_UP_MS = 5_000;
const TRIP_MS_MAX = 4;

/** With an outage, there are enough partitions for a new assignment to move those of the survivors. */
const OUTAGE_PARTITIONS = 7;

interface WorldOptions extends BaseWorldOptions {
  readonly withLocks?: boolean;
  readonly withWrongClock?: boolean;
  /** `Outage` takes the place of the random faults. */
  readonly withOutage?: boolean;
}

/** Simulates three nodes with three or four partitions, and clients on all of them. */
export class PartitionedWorld extends BaseWorld<PartitionedProcess> {
  readonly network = new SimulatedSubjects(this.time, this.random, TRIP_MS_MAX);
  readonly peerNames = this.nodeNames;
  readonly gateway = this.random.chance(0.25) ? this.nodeNames[0] : undefined;
  /** In some seeds every partition counts as large, so that its next leader follows it. */
  readonly largeBytes = this.random.chance(0.3) ? 0 : Infinity;
  /** Small, so that faults and changes happen in the middle of a copy. */
  readonly catalogSliceEntries = 2 + this.random.below(20);
  /** Undefined in the simulations that do not compare catalogs. */
  readonly catalogs: Catalogs | undefined = new Catalogs();
  readonly ledger = new Ledger();
  readonly calls = new Calls(this);
  readonly inTime = new InTime(this);
  /** The queues whose messages the ledger tracks. */
  readonly queues: ChannelName[] = [WORK, DEAD, PLAIN, FIFO, ON_CONTROLLER];
  readonly remakes = new Remakes(this);
  readonly lockedGroups: LockedGroups | undefined;
  readonly wrongClock: WrongClock | undefined;
  readonly outage: Outage | undefined;
  readonly #traffic = new Traffic(this);
  readonly #changes = new Changes(this, this.#traffic);
  /** One bit for each partition that had a leader after the last step. */
  #held = 0;

  constructor(options: WorldOptions) {
    super(options, options.withOutage === true ? OUTAGE_PARTITIONS : 3 + (options.seed % 2));
    this.outage = options.withOutage === true ? new Outage(this, this.#changes) : undefined;
    this.lockedGroups = options.withLocks === true ? new LockedGroups(this) : undefined;
    this.wrongClock = options.withWrongClock === true ? new WrongClock(this) : undefined;
  }

  get members(): readonly Member[] {
    return this.machines.map(({ process }) => process?.member).filter((member) => member !== undefined);
  }

  /** Runs the faults, the recovery and the final checks. Rejects with the first violation. */
  async run(): Promise<this> {
    await loadOutbox();
    const unhandled = (error: unknown): void => this.fail(new Error('unhandled rejection', { cause: error }));
    process.on('unhandledRejection', unhandled);
    try {
      this.machines.forEach((_, i) => this.start(i));
      await this.#setUp();
      const { lockedGroups } = this;
      if (lockedGroups !== undefined) await this.finish(lockedGroups.setUp());
      const disasters = new Disasters(this, mishapsOf(this, this.#changes));
      if (this.outage === undefined) disasters.begin();
      this.wrongClock?.begin();
      if (this.outage?.isBusy !== false) {
        this.calls.supervise(this.#clients());
        this.calls.supervise(this.remakes.run());
      }
      if (lockedGroups !== undefined) this.calls.supervise(lockedGroups.run());
      await (this.outage?.run() ?? this.passMs(TROUBLE_MS));
      this.isEnding = true;
      this.tell('the faults have ended');
      disasters.end();
      await this.wrongClock?.end();
      await new Ending(this).run();
      await lockedGroups?.check();
      return this;
    } finally {
      for (const machine of this.machines) machine.process?.kill();
      process.off('unhandledRejection', unhandled);
    }
  }

  /** A simulation with connectors creates them here, for each member. */
  connectorsOf?(parts: MemberParts): Connectors;

  /** Called inside a broker's tick, so it must not throw. */
  dispatched(deliveries: readonly Delivery[], epoch: number, partition: number): void {
    try {
      if (deliveries.every(({ channel }) => isInLedger(channel)))
        this.ledger.dispatched(deliveries, epoch, partition);
    } catch (error) {
      this.fail(error);
    }
  }

  protected newProcess(name: string, faults: ClockFaults): PartitionedProcess {
    return new PartitionedProcess(this, name, faults);
  }

  protected check(): void {
    this.inTime.readClocks();
    let held = 0;
    for (const { process } of this.machines) {
      const member = process?.isPaused === false ? process.member : undefined;
      if (member === undefined) continue;
      this.checkMember(member);
      for (let partition = 0; partition < this.journals.length; partition++) {
        if (member.node.own.get(partition)?.leadership.held !== true) continue;
        if ((held & (1 << partition)) !== 0) throw new Violation(`partition ${partition} has two leaders`);
        held |= 1 << partition;
      }
    }
    const lost = this.#held & ~held;
    this.#held = held;
    if (lost !== 0 && !this.isEnding) this.onLeadershipEnded(Math.log2(lost & -lost));
  }

  protected checkMember(member: Member): void {
    this.#changes.check(member);
    this.catalogs?.check(member);
  }

  /** Calls that are in flight when a leadership ends are too rare to leave to chance. */
  protected onLeadershipEnded(partition: number): void {
    this.calls.supervise(this.#traffic.burst(partition));
  }

  /**
   * Creates the channels as soon as one node answers, while the others are still joining and partitions have no leader.
   */
  async #setUp(): Promise<void> {
    await this.pass(() => this.members.some(({ answers }) => answers) || this.time.now > SET_UP_MS);
    await this.finish(
      this.calls.anyMember().then(({ node }) => node.broker.change(this.wrongClock?.setUp ?? SET_UP)),
    );
  }

  /** Jobs do not wait for each other, so a node that hangs delays only its own calls. */
  async #clients(): Promise<void> {
    const [traffic, changes] = [this.#traffic, this.#changes];
    const jobs = [
      [5, () => traffic.sends()],
      [2, () => traffic.spreadSends(true)],
      [1, () => traffic.spreadSends(false)],
      [2, () => traffic.appends()],
      [6, () => traffic.receive()],
      [2, () => traffic.consume()],
      [1, () => traffic.hold()],
      [1, () => changes.count()],
      [1, () => changes.update()],
      [1, () => (this.random.chance(0.5) ? changes.create() : changes.createMissing())],
    ] as const;
    const weighted = jobs.flatMap(([weight, job]) => new Array<typeof job>(weight).fill(job));
    while (!this.isEnding) {
      await this.calls.anyMember();
      this.calls.supervise(weighted[this.random.below(weighted.length)]?.() ?? Promise.resolve());
      await this.calls.pause(this.random.below(PAUSE_MS_MAX));
    }
  }
}

function isInLedger(channel: ChannelName): boolean {
  return ![TAP, SPARE, LOCKED].includes(baseOf(channel)) && !channel.startsWith(PROBE_PREFIX);
}

let loading: Promise<void> | undefined;

/**
 * The first broker with peer partitions imports modules, which takes real time. That must happen before virtual time
 * starts.
 */
export function loadOutbox(): Promise<void> {
  return (loading ??= (async () => {
    const peerPartitions = { partition: 1 } as PeerPartitions;
    const clock = new ProcessClock(new SimulatedTime());
    await (await openBroker({ journal: new MemoryJournal(), clock, log: silentLog, peerPartitions })).close();
  })());
}
