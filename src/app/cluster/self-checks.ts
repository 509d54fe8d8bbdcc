import { SystemClock, type Clock, type Timer } from '../../base/clock.ts';
import { ClockGuard } from '../../cluster/clocks/clock-guard.ts';
import { MessageClock } from '../../cluster/clocks/message-clock.ts';
import type { MemberAbout } from '../../cluster/contract.ts';
import { watchForCutOff } from '../../cluster/cut-off.ts';
import type { ControllerElection } from '../../cluster/partitions/controller-election.ts';
import type { InstanceParts } from '../instance.ts';
import type { Stage } from '../serving/lifecycle.ts';
import type { Serving } from '../serving/serving.ts';
import { withInterimProbes } from './interim-probes.ts';
import type { Membership } from './membership.ts';

/** Watches whether this node is fit to serve: it must reach NATS, and its clock must agree with the others'. */
export class SelfChecks {
  readonly #parts: InstanceParts;
  readonly #guard: ClockGuard | undefined;
  readonly #failed = Promise.withResolvers<string>();

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    // Any other clock belongs to a caller that moves it on purpose.
    if (parts.clock instanceof SystemClock)
      this.#guard = new ClockGuard(new MessageClock(parts.clock, () => performance.now()));
  }

  /** Message time. */
  get clock(): Clock {
    return this.#guard?.clock ?? this.#parts.clock;
  }

  /** Resolves with the reason when this node must close its connections and join again. */
  get failed(): Promise<string> {
    return this.#failed.promise;
  }

  readonly mayLead = (): boolean => this.#guard?.mayLead ?? true;

  about(): MemberAbout {
    return this.#guard?.about() ?? {};
  }

  stage(membership: Membership, election: ControllerElection, serving: Serving): Stage {
    const { config, clusterClock: clock = this.#parts.clock, log } = this.#parts;
    const restart = this.#failed.resolve;
    let watch: Timer | undefined;
    return {
      name: 'self-checks',
      start: async () => {
        const { coordinator, bus, problems } = membership.cluster;
        watch = watchForCutOff({ coordinator, leaseMs: config.nats.leaseMs, clock }, restart);
        const voted = this.#guard?.start({
          coordinator,
          bus,
          problems,
          expectsPeers: config.nats.replicas > 1,
          leadsController: () => election.leadership !== undefined,
          restart,
          log: log.child({ component: 'cluster' }),
        });
        if (voted !== undefined) await withInterimProbes(this.#parts, serving, voted);
      },
      stop: async () => {
        watch?.cancel();
        this.#guard?.stop();
      },
    };
  }
}
