import { silentLog } from '../../../src/base/log.ts';
import type { AcquiredLeadership, Coordinator } from '../../../src/cluster/contract.ts';
import { withFeatures } from '../../../src/cluster/features.ts';
import { startCoordinator } from '../../../src/cluster/nats/coordinator.ts';
import { NodeProblems } from '../../../src/cluster/problems.ts';
import { randomFrom } from '../harness/random.ts';
import { SimulatedBucket, SimulatedBucketClient } from '../simulated/bucket.ts';
import { ProcessClock, SimulatedTime, type ClockFaults } from '../simulated/time.ts';

export const times = { leaseMs: 1000, beatMs: 200 };

/** Cluster members on a simulated bucket, each with its own clocks. */
export class Rig {
  readonly time = new SimulatedTime();
  readonly bucket = new SimulatedBucket(this.time);
  /** Stands for the streams that witness node leases. */
  readonly witness = new SimulatedBucket(this.time);
  /** Whether the members that join from now on use witnesses. */
  hasWitnesses = false;
  /** What any member reports. */
  readonly problems = new NodeProblems();

  async member(id: string, faults: ClockFaults = { wallOffsetMs: 0, rate: 1 }): Promise<Member> {
    const clock = new ProcessClock(this.time, faults);
    const parts = { time: this.time, own: clock, random: randomFrom(1) };
    const client = new SimulatedBucketClient(this.bucket, parts);
    const witnessClient = new SimulatedBucketClient(this.witness, { ...parts, random: randomFrom(2) });
    const witnesses = this.hasWitnesses ? witnessClient.witnesses : undefined;
    const { monotonicMs } = clock;
    const coordinator = await this.finish(
      startCoordinator(
        { ...client.access, witnesses },
        {
          id,
          ...(witnesses && { about: () => withFeatures({}) }),
          times,
          clock,
          monotonicMs,
          problems: this.problems,
          log: silentLog,
        },
      ),
    );
    return { clock, client, witnessClient, coordinator, faults };
  }

  async finish<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const watched = work.finally(() => (state.isDone = true));
    watched.catch(() => undefined);
    while (!state.isDone) await this.pass(1);
    return watched;
  }

  async pass(ms: number): Promise<void> {
    const until = this.time.now + ms;
    do await new Promise((resolve) => setImmediate(resolve));
    while (this.time.step(until));
  }

  async acquire({ coordinator }: Member): Promise<AcquiredLeadership | undefined> {
    return this.finish(coordinator.acquire('p'));
  }

  /** Retries until the member has acquired the leadership. */
  async acquireInTime(member: Member): Promise<AcquiredLeadership> {
    for (;;) {
      const leadership = await this.acquire(member);
      if (leadership !== undefined) return leadership;
      await this.pass(20);
    }
  }
}

export interface Member {
  readonly clock: ProcessClock;
  readonly client: SimulatedBucketClient;
  readonly witnessClient: SimulatedBucketClient;
  readonly coordinator: Coordinator;
  readonly faults: ClockFaults;
}
