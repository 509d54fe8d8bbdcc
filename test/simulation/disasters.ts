import type { SimulatedStream } from '../support/simulated/stream.ts';
import type { BaseProcess } from './base-process.ts';
import type { BaseWorld } from './base-world.ts';

const EVERY_MS = 350;
/** The largest offset of a machine's wall clock from the simulation's time. */
export const WALL_OFFSET_MS_MAX = 3_000;

export type Disaster = (disasters: Disasters) => void;

/** Injects faults. The simulation's random source decides what goes wrong, when, and for how long. */
export class Disasters {
  readonly #world: BaseWorld;
  readonly #more: readonly Disaster[];
  #hasEnded = false;

  /** `more` adds the faults that are specific to this kind of simulation. */
  constructor(world: BaseWorld, more: readonly Disaster[] = []) {
    this.#world = world;
    this.#more = more;
  }

  begin(): void {
    const { time, random } = this.#world;
    time.after(100 + random.below(EVERY_MS * 2), () => {
      if (this.#hasEnded) return;
      this.#strike();
      this.begin();
    });
  }

  /** Ends all faults and restarts the stopped nodes. */
  end(): void {
    this.#hasEnded = true;
    const { machines, network } = this.#world;
    this.#world.bucket.hasNoLeader = false;
    network.heal();
    network.lost = 0;
    network.slow = 0;
    for (const stream of this.#streams()) stream.catchUp();
    machines.forEach(({ process }, i) => {
      if (process === undefined || process.clock.ended) this.#world.start(i);
      else {
        process.onAppend = undefined;
        process.onCheckpoint = undefined;
        process.sever(false);
        process.setFaults(0, 0);
        if (process.isPaused) process.resume(false);
      }
    });
  }

  /** Ends the process on this machine, by either a crash or a graceful stop. */
  remove(index: number): void {
    const process = this.#world.machines[index]?.process;
    if (this.#hasEnded || process === undefined || process.clock.ended || process.isPaused) return;
    if (this.#world.random.chance(0.5)) this.#crash(index, process);
    else this.#stop(index, process);
  }

  #streams(): readonly SimulatedStream[] {
    return this.#world.journals.flatMap(({ log, checkpoints }) => [log, checkpoints]);
  }

  #strike(): void {
    const { random, machines } = this.#world;
    // The leader is hit more often than the others, because it has the most to break.
    const leader = machines.findIndex(({ process }) => process?.isLeader === true);
    const index = leader >= 0 && random.chance(0.6) ? leader : random.below(machines.length);
    const process = machines[index]?.process;
    if (process === undefined || process.clock.ended || process.isPaused) return;
    const disasters = [
      () => this.#crash(index, process),
      () => this.#stop(index, process),
      () => this.#pause(process, 50 + random.below(1500)),
      () => this.#pauseInAppend(process),
      () => this.#pauseInCheckpoint(process),
      () => this.#sever(process),
      () => this.#partition(process),
      () => this.#lossyNetwork(),
      () => this.#lossyServers(process),
      () => this.#slowDisk(process),
      () => this.#leaderChange(),
      () => this.#bucketElection(),
      () => this.#moveClock(index),
      ...this.#more.map((disaster) => () => disaster(this)),
    ];
    disasters[random.below(disasters.length)]?.();
  }

  #crash(index: number, process: BaseProcess): void {
    const { time, random } = this.#world;
    this.#world.tell(`${process.name} crashes`);
    process.kill();
    time.after(50 + random.below(1500), () => this.#again(index, process));
  }

  #stop(index: number, process: BaseProcess): void {
    const { time, random } = this.#world;
    this.#world.tell(`${process.name} stops`);
    process.stop().catch((error: unknown) => this.#world.fail(error));
    // Like an operator, kill a process that has not stopped in time.
    time.after(500 + random.below(1000), () => {
      if (process.clock.ended) this.#again(index, process);
      else if (!process.isPaused) this.#crash(index, process);
      else time.after(1600, () => this.#crash(index, process));
    });
  }

  #again(index: number, process: BaseProcess): void {
    if (this.#world.machines[index]?.process === process) this.#world.start(index);
  }

  #pause(process: BaseProcess, ms: number): void {
    const { time, random } = this.#world;
    const asleep = random.chance(0.3);
    this.#world.tell(`${process.name} ${asleep ? 'sleeps' : 'is paused'} for ${ms} ms`);
    process.pause();
    time.after(ms, () => {
      if (process.isPaused) process.resume(asleep);
    });
  }

  /** Pauses the process during its next append, so that its node lease ends with the append in flight. */
  #pauseInAppend(process: BaseProcess): void {
    const ms = 400 + this.#world.random.below(900);
    process.onAppend = () => {
      process.onAppend = undefined;
      if (!process.isPaused && !process.clock.ended) this.#pause(process, ms);
    };
  }

  /** Pauses the process during its next checkpoint, which is out of date when the process resumes. */
  #pauseInCheckpoint(process: BaseProcess): void {
    const ms = 400 + this.#world.random.below(900);
    process.onCheckpoint = () => {
      process.onCheckpoint = undefined;
      if (!process.isPaused && !process.clock.ended) this.#pause(process, ms);
    };
  }

  #sever(process: BaseProcess): void {
    const { time, random } = this.#world;
    this.#world.tell(`${process.name} is cut off from NATS`);
    process.sever(true);
    time.after(50 + random.below(1200), () => process.sever(false));
  }

  #partition(process: BaseProcess): void {
    const { time, random, network, peerNames } = this.#world;
    const peer = peerNames[random.below(peerNames.length)] as string;
    this.#world.tell(`${process.name} is cut off from ${peer}`);
    network.sever(process.name, peer);
    time.after(100 + random.below(800), () => network.heal());
  }

  #lossyNetwork(): void {
    const { time, random, network } = this.#world;
    this.#world.tell('the network loses and delays');
    network.lost = random.next() * 0.3;
    network.slow = random.next() * 0.3;
    time.after(200 + random.below(1000), () => {
      network.lost = 0;
      network.slow = 0;
    });
  }

  #lossyServers(process: BaseProcess): void {
    const { time, random } = this.#world;
    this.#world.tell(`answers of NATS to ${process.name} get lost`);
    process.setFaults(random.next() * 0.3, 0);
    time.after(200 + random.below(1000), () => process.setFaults(0, 0));
  }

  /**
   * Simulates the election of a stream's leader: acknowledgements are lost, and the servers that answer reads may be
   * behind.
   */
  #leaderChange(): void {
    const { time, random, machines } = this.#world;
    const streams = this.#streams();
    const changing = random.chance(0.3)
      ? streams
      : [streams[random.below(streams.length)] as SimulatedStream];
    const share = 0.2 + random.next() * 0.7;
    this.#world.tell('a leader changes');
    for (const stream of changing) stream.fallBehind(share);
    // One server comes back with a damaged file, and may win the election.
    for (const stream of changing.filter(({ isReplicated }) => isReplicated)) {
      stream.truncate(random);
      stream.wrongOneLeads = random.chance(0.5);
    }
    const faults = random.next() * 0.5;
    for (const { process } of machines) process?.setFaults(faults, 0);
    time.after(50 + random.below(300), () => {
      for (const { process } of machines) process?.setFaults(0, 0);
    });
    time.after(100 + random.below(1000), () => {
      for (const stream of changing) stream.catchUp();
    });
  }

  /** While the bucket has no leader, no node can renew its lease or acquire a partition. */
  #bucketElection(): void {
    const { time, random, bucket } = this.#world;
    this.#world.tell('the bucket has no leader');
    bucket.hasNoLeader = true;
    time.after(200 + random.below(1200), () => (bucket.hasNoLeader = false));
  }

  #slowDisk(process: BaseProcess): void {
    const { time, random } = this.#world;
    process.setFaults(0, 10 + random.below(120));
    time.after(200 + random.below(1000), () => process.setFaults(0, 0));
  }

  #moveClock(index: number): void {
    const { machines, random } = this.#world;
    const machine = machines[index];
    if (machine === undefined) return;
    this.#world.tell(`the wall clock of n${index} jumps`);
    machine.faults.wallOffsetMs = random.below(WALL_OFFSET_MS_MAX * 2) - WALL_OFFSET_MS_MAX;
  }
}
