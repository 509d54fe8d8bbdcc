import {
  cut,
  cutFromClients,
  cutFromPeers,
  deafen,
  end,
  freeze,
  inTurn,
  mute,
  part,
  shiftClock,
  silence,
  slow,
  starve,
  type Action,
} from './actions.ts';
import type { Deployment } from './deployment.ts';
import { asHosts } from './hosts.ts';
import { NatsDeployment } from './nats-deployment.ts';
import type { Program } from './program.ts';
import { fillStorage, powerOff, removeStreams, truncateReplicas } from './storage-actions.ts';

type Target = (deployment: Deployment) => Promise<readonly Program[]>;

interface Traits {
  /** The cluster need not serve until the fault has ended. */
  readonly mayStopService?: boolean;
  /** It destroys one replica, so the other two servers must stay healthy. */
  readonly destroysReplica?: boolean;
  /** It harms only a node. */
  readonly sparesNats?: boolean;
  /** It needs a working cluster to begin or to end, so it is not paired. */
  readonly isAlone?: boolean;
  /** It must last until nodes have started and could have been given partitions. */
  readonly isSlow?: boolean;
  /** Its action takes seconds to prepare the strike, so the pause counts from the action's end. */
  readonly isStaged?: boolean;
}

type Row = readonly [Action, Target, Traits?];

const TWO_HOURS_MS = 7_200_000;
const NODE: Traits = { sparesNats: true };
const OUTAGE: Traits = { mayStopService: true };
const CLOCK: Traits = { isSlow: true, isStaged: true };
const RESTORE: Traits = { ...OUTAGE, isAlone: true, isSlow: true };

function clusterOf(deployment: Deployment): NatsDeployment {
  if (deployment instanceof NatsDeployment) return deployment;
  throw new Error('This fault needs a cluster');
}

const leader: Target = async (deployment) => [await deployment.leader()];
const follower: Target = async (deployment) => [await clusterOf(deployment).follower()];
const natsLeader: Target = async (deployment) => [await clusterOf(deployment).natsLeader()];
const natsFollower: Target = async (deployment) => [await clusterOf(deployment).natsFollower()];
const bucketLeader: Target = async (deployment) => [
  await clusterOf(deployment).natsLeader('KV_polymq-cluster'),
];
const natsServers: Target = async (deployment) => clusterOf(deployment).servers;
const everything: Target = async ({ programs }) => programs;

function both(one: Target, other: Target): Target {
  return async (deployment) => [...(await one(deployment)), ...(await other(deployment))];
}

function hostOf(target: Target, parts: readonly ('node' | 'server')[] = ['node', 'server']): Target {
  return async (deployment) =>
    asHosts(deployment)
      .hostsOf(await target(deployment))
      .flatMap((one) => parts.map((name) => one[name]));
}

function host(number: number): Target {
  return hostOf(async ({ nodes }) => [nodes[number - 1]!]);
}

/**
 * In these names, the owner is the controller's leader or the single process, and a standby is another node. The NATS
 * leader leads the controller's journal, and the bucket holds the node leases.
 */
const FAULTS = {
  'kill-owner': [end('SIGKILL'), leader, NODE],
  'kill-standby': [end('SIGKILL'), follower, NODE],
  'kill-nats-leader': [end('SIGKILL'), natsLeader],
  'kill-nats-follower': [end('SIGKILL'), natsFollower],
  'stop-owner': [end('SIGTERM'), leader, NODE],
  'freeze-owner': [freeze, leader, NODE],
  'freeze-standby': [freeze, follower, NODE],
  'freeze-nats-leader': [freeze, natsLeader],
  'starve-owner': [starve, leader, { ...NODE, ...OUTAGE }],
  'starve-nats': [starve, natsServers, OUTAGE],
  'starve-all': [starve, everything, OUTAGE],
  'cut-owner': [cut, leader, NODE],
  'cut-owner-from-all': [inTurn(cut, cutFromClients), leader, NODE],
  'cut-standby': [cut, follower, NODE],
  'cut-nats-leader': [cut, natsLeader],
  'cut-nats-follower': [cut, natsFollower],
  'cut-owners-nats-from-peers': [cutFromPeers, hostOf(leader, ['server'])],
  'deafen-owner': [deafen, leader, NODE],
  'deafen-nats-leader': [deafen, natsLeader],
  'deafen-owner-host': [deafen, hostOf(leader)],
  'mute-owner': [mute, leader, NODE],
  'mute-nats-leader': [mute, natsLeader],
  'mute-owner-host': [mute, hostOf(leader)],
  'part-owner-from-its-nats': [part, hostOf(leader), NODE],
  'part-owner-from-nats-leader': [part, both(leader, natsLeader), NODE],
  'part-nats-leader-from-follower': [part, both(natsLeader, natsFollower), OUTAGE],
  'slow-network': [slow, everything, OUTAGE],
  'silence-host-1': [silence, host(1)],
  'silence-host-2': [silence, host(2)],
  'silence-host-3': [silence, host(3)],
  'silence-owner-host': [silence, hostOf(leader)],
  'silence-bucket-host': [silence, hostOf(bucketLeader)],
  'power-cut-owner-host': [powerOff('cutPower'), hostOf(leader)],
  'power-cut-all': [powerOff('cutPower'), everything, OUTAGE],
  'empty-disk': [powerOff('format'), hostOf(natsLeader), { destroysReplica: true }],
  'truncate-replica': [truncateReplicas, hostOf(leader), { destroysReplica: true, isStaged: true }],
  'clock-ahead': [shiftClock(TWO_HOURS_MS, 'at-start'), follower, CLOCK],
  'clock-behind': [shiftClock(-TWO_HOURS_MS, 'at-start'), follower, CLOCK],
  'clock-jumps-ahead': [shiftClock(TWO_HOURS_MS, 'running'), leader, CLOCK],
  'clock-jumps-back': [shiftClock(-TWO_HOURS_MS, 'running'), leader, CLOCK],
  'fill-storage': [fillStorage, natsServers, { ...OUTAGE, isAlone: true }],
  'remove-controller-streams': [removeStreams(0), everything, RESTORE],
  'remove-partition-streams': [removeStreams(1), everything, RESTORE],
  // It shows the pauses that a busy machine causes by itself.
  nothing: [freeze, async () => []],
} satisfies Record<string, Row>;

export type SingleFault = keyof typeof FAULTS;
/** `a+b` means both at once. */
export type Fault = SingleFault | `${SingleFault}+${string}`;

export const SINGLE_FAULTS = Object.keys(FAULTS).filter((name) => name !== 'nothing') as SingleFault[];

export function parseFault(text: string): Fault {
  const unknown = text.split('+').find((name) => !Object.hasOwn(FAULTS, name));
  if (unknown === undefined) return text as Fault;
  throw new Error(`There is no fault ${unknown}. The faults are ${SINGLE_FAULTS.join(', ')}`);
}

function rowsOf(fault: Fault): Row[] {
  return parseFault(fault)
    .split('+')
    .map((name) => FAULTS[name as SingleFault]);
}

/** Whether any part of the fault has the trait. */
export function hasTrait(fault: Fault, trait: keyof Traits): boolean {
  return rowsOf(fault).some(([, , traits]) => traits?.[trait]);
}

/** Injects a fault, and resolves with its victims and the function that undoes it. */
export async function inject(deployment: Deployment, fault: Fault) {
  const strikes: Action[] = [];
  const victims: Program[] = [];
  // All victims are chosen first, because one fault may change who leads.
  for (const [action, target] of rowsOf(fault)) {
    const chosen = await target(deployment);
    victims.push(...chosen);
    strikes.push(() => action(chosen, deployment));
  }
  const beganAt = performance.now();
  const undo = await inTurn(...strikes)(victims, deployment);
  return { victims, undo, struckAt: hasTrait(fault, 'isStaged') ? performance.now() : beganAt };
}

/** Injects a fault, undoes it when `meanwhile` has ended, and waits until the deployment has settled. */
export async function suffer(
  deployment: Deployment,
  fault: Fault,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const { undo } = await inject(deployment, fault);
  try {
    await meanwhile?.();
  } finally {
    await undo();
  }
  await deployment.settled();
}
