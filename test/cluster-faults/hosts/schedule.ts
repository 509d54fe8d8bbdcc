import { setTimeout as sleep } from 'node:timers/promises';
import { SeededIds } from '../../../src/base/ids.ts';
import {
  hasTrait,
  inject,
  SINGLE_FAULTS,
  type Fault,
  type SingleFault,
} from '../../support/deployments/faults.ts';
import { Hosts, type HostsOptions } from '../../support/deployments/hosts.ts';
import { Canaries } from '../../support/workload/canaries.ts';
import type { Pauses } from './pauses.ts';
import { playRounds, type LoadOptions, type Round } from './rounds.ts';

const HOLD_MS_MIN = 2_000;
const HOLD_MS_MORE = 5_000;
/** A frozen leader must wake up after another has taken over. */
const FROZEN_MS_MIN = 5_000;
const SLOW_MS_MIN = 12_000;

/** Pairs that are known to be hard. Each pass adds some random ones. */
const PAIRS: readonly Fault[] = [
  'kill-owner+kill-nats-leader',
  'freeze-owner+kill-nats-follower',
  'cut-owner+mute-nats-leader',
  'deafen-owner+kill-standby',
  'kill-owner+freeze-standby',
  'stop-owner+cut-nats-leader',
  'slow-network+kill-owner',
];
const RANDOM_PAIRS = 12;

interface ClusterFaultOptions extends LoadOptions, HostsOptions {
  /** Default: one pass through the faults, or as many as fit into `minutes`. */
  readonly rounds?: number | undefined;
  /** No round begins after this time. */
  readonly minutes?: number | undefined;
  readonly seed: number;
  /** They repeat in this order. If it is empty, all faults run, in a new order each time. */
  readonly faults: readonly Fault[];
}

/** Three hosts suffer faults under load, one or two at a time. */
export function runClusterFaults(options: ClusterFaultOptions): Promise<void> {
  const cluster = new Hosts(options);
  const canaries = new Canaries(cluster);
  return playRounds(cluster, schedule(cluster, canaries, options), options, {
    prepare: () => canaries.create(),
  });
}

function* schedule(cluster: Hosts, canaries: Canaries, options: ClusterFaultOptions): Generator<Round> {
  const { rounds = Infinity, minutes = Infinity, faults, partitions } = options;
  const { mountFailure } = cluster.hosts[0]!.disk;
  if (mountFailure !== undefined)
    options.log(
      `A power cut only kills and loses no writes, because no disk image can be mounted. ${mountFailure}`,
    );
  const random = new SeededIds(options.seed);
  const endsAt = performance.now() + minutes * 60_000;
  let count = 0;
  do {
    for (const fault of faults.length > 0 ? faults : shuffledPass(random, partitions)) {
      if (count++ >= rounds || performance.now() > endsAt) return;
      const holdMs = shortestHoldMs(fault) + random.below(HOLD_MS_MORE);
      yield { name: fault, play: (note) => play({ cluster, canaries, note }, fault, holdMs) };
    }
  } while (Math.min(rounds, minutes) < Infinity);
}

function shortestHoldMs(fault: Fault): number {
  if (hasTrait(fault, 'isSlow')) return SLOW_MS_MIN;
  return fault.includes('freeze') ? FROZEN_MS_MIN : HOLD_MS_MIN;
}

function* shuffledPass(random: SeededIds, partitions: number | undefined): Generator<Fault> {
  const singles = SINGLE_FAULTS.filter((name) => partitions !== 1 || name !== 'remove-partition-streams');
  const pairs = singles.flatMap((first) =>
    singles.filter((second) => canPair(first, second)).map((second): Fault => `${first}+${second}`),
  );
  const chosen = Array.from({ length: RANDOM_PAIRS }, () => pairs[random.below(pairs.length)]!);
  const left = [...singles, ...PAIRS, ...chosen];
  while (left.length > 0) yield* left.splice(random.below(left.length), 1);
}

/** Whether three hosts must survive both without a loss, and the second can still begin after the first. */
function canPair(first: SingleFault, second: SingleFault): boolean {
  if (first === second || hasTrait(`${first}+${second}`, 'isAlone')) return false;
  // A graceful stop needs a node that runs, and two wrong clocks would be the majority.
  if (/^(stop|clock)-/.test(second) || hasTrait(second, 'destroysReplica')) return false;
  return !hasTrait(first, 'destroysReplica') || hasTrait(second, 'sparesNats');
}

/** A fault of one host lasts until the others serve every queue. Any other ends after `holdMs`, even during a failover. */
async function play(
  { cluster, canaries, note }: { cluster: Hosts; canaries: Canaries; note: (text: string) => void },
  fault: Fault,
  holdMs: number,
): Promise<Pauses> {
  const mustServe = !fault.includes('+') && !hasTrait(fault, 'mayStopService');
  await canaries.fill();
  const { victims, struckAt, undo } = await inject(cluster, fault);
  note(`struck ${victims.map(({ name }) => name).join(' ') || 'nothing'}`);
  const harmed = cluster.hostsOf(victims);
  const survivors = cluster.hosts.filter((host) => !harmed.includes(host)).map(({ node }) => node);
  const held = sleep(holdMs);
  let backAt: number | undefined;
  try {
    if (mustServe) backAt = await canaries.backAt(survivors);
    await held;
  } finally {
    await undo();
  }
  note('undone');
  const undoneAt = performance.now();
  const pauses =
    backAt === undefined
      ? { recovery: (await canaries.backAt(cluster.nodes)) - undoneAt }
      : { failover: backAt - struckAt };
  await cluster.settled();
  note('settled');
  await canaries.drain();
  return pauses;
}
