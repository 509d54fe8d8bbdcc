import { setTimeout as sleep } from 'node:timers/promises';
import { SeededIds } from '../../../src/base/ids.js';
import { Cluster } from '../../rig/deployments/cluster.js';
import { SINGLE_FAULTS, suffer, type Fault } from '../../rig/deployments/faults.js';
import { playRounds, type LoadOptions } from './rounds.js';

const HOLD_MS_MIN = 2_000;
const HOLD_MS_MORE = 5_000;
/** A frozen leader must wake up after another has taken over. */
const FROZEN_MS_MIN = 5_000;

/** Pairs of faults that a cluster of three nodes and three NATS servers must survive. */
const PAIRS: readonly Fault[] = [
  'kill-owner+kill-nats-leader',
  'freeze-owner+kill-nats-follower',
  'cut-owner+mute-nats-leader',
  'deafen-owner+kill-standby',
  'kill-owner+freeze-standby',
  'stop-owner+cut-nats-leader',
  'slow-network+kill-owner',
];

interface ClusterFaultOptions extends LoadOptions {
  readonly rounds: number;
  readonly seed: number;
  readonly partitions?: number | undefined;
  /** They repeat in this order. If it is empty, all faults run, in a new order each time. */
  readonly faults: readonly Fault[];
}

/** Hosts in network namespaces crash, freeze and lose their network under load, one or two at a time. */
export function runClusterFaults(options: ClusterFaultOptions): Promise<void> {
  const cluster = new Cluster({ partitions: options.partitions, inNamespaces: true });
  const random = new SeededIds(options.seed);
  const faults = schedule(options.faults, random);
  const rounds = Array.from({ length: options.rounds }, () => {
    const fault = faults.next().value;
    const ms = (fault.includes('freeze') ? FROZEN_MS_MIN : HOLD_MS_MIN) + random.below(HOLD_MS_MORE);
    return { name: `${fault} for ${ms} ms`, play: () => suffer(cluster, fault, () => sleep(ms)) };
  });
  return playRounds(cluster, rounds, options);
}

function* schedule(chosen: readonly Fault[], random: SeededIds): Generator<Fault, never> {
  for (;;) {
    yield* chosen;
    if (chosen.length > 0) continue;
    const left = [...SINGLE_FAULTS, ...PAIRS];
    while (left.length > 0) yield* left.splice(random.below(left.length), 1);
  }
}
