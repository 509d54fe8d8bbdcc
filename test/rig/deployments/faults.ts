import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from './cluster.js';
import type { Deployment } from './deployment.js';
import type { Network, Side } from './network.js';
import type { Program } from './program.js';

type Undo = () => unknown;
type Target = (deployment: Deployment) => Promise<readonly Program[]>;
type Action = (victims: readonly Program[], deployment: Deployment) => Undo | Promise<Undo>;

/** How long a starved program waits for each turn. The longest waits are around the node lease of 2 seconds. */
const STARVED_WAITS_MS = [200, 900, 100, 1_700, 300, 2_100];
const STARVED_TURN_MS = 150;

function clusterOf(deployment: Deployment): Cluster {
  if (deployment instanceof Cluster) return deployment;
  throw new Error('This fault needs a cluster');
}

function networkOf(deployment: Deployment): Network {
  const { network } = clusterOf(deployment);
  if (network !== undefined) return network;
  throw new Error('This fault needs a cluster in network namespaces');
}

const leader: Target = async (deployment) => [await deployment.leader()];
const follower: Target = async (deployment) => [await clusterOf(deployment).follower()];
const natsLeader: Target = async (deployment) => [await clusterOf(deployment).natsLeader()];
const natsFollower: Target = async (deployment) => [await clusterOf(deployment).natsFollower()];
const natsServers: Target = async (deployment) => clusterOf(deployment).servers;
const everything: Target = async ({ programs }) => programs;

function both(one: Target, other: Target): Target {
  return async (deployment) => [...(await one(deployment)), ...(await other(deployment))];
}

function end(signal: NodeJS.Signals): Action {
  return async (victims) => {
    await Promise.all(victims.map((victim) => victim.end(signal)));
    return () => victims.forEach((victim) => victim.start());
  };
}

function freeze(victims: readonly Program[]): Undo {
  for (const victim of victims) victim.signal('SIGSTOP');
  return () => victims.forEach((victim) => victim.signal('SIGCONT'));
}

/** Gives the programs a seventh of the time, in irregular turns, as an overloaded host does. */
function starve(victims: readonly Program[]): Undo {
  let isOver = false;
  const loop = async (): Promise<void> => {
    for (let turn = 0; !isOver; turn++) {
      const resume = freeze(victims);
      await sleep(STARVED_WAITS_MS[turn % STARVED_WAITS_MS.length]);
      resume();
      await sleep(STARVED_TURN_MS);
    }
  };
  const looping = loop();
  return () => {
    isOver = true;
    return looping;
  };
}

function onLinks(sides: readonly Side[], harm: (network: Network, host: string, side: Side) => void): Action {
  return (victims, deployment) => {
    const network = networkOf(deployment);
    const links = victims.flatMap(({ name }) => sides.map((side) => [name, side] as const));
    for (const link of links) harm(network, ...link);
    return () => links.forEach((link) => network.heal(...link));
  };
}

const cut = onLinks(['nats'], (network, ...link) => network.cut(...link));
const isolate = onLinks(['nats', 'clients'], (network, ...link) => network.cut(...link));
const deafen = onLinks(['nats'], (network, ...link) => network.cutOneWay(...link, 'to'));
const mute = onLinks(['nats'], (network, ...link) => network.cutOneWay(...link, 'from'));
const slow = onLinks(['nats'], (network, ...link) => network.slow(...link));

const part: Action = ([one, other], deployment) => {
  const network = networkOf(deployment);
  network.part(one!.name, other!.name, 'nats');
  return () => network.join(one!.name, other!.name, 'nats');
};

/** In these names, the owner is the controller's leader or the single process, and a standby is another node. */
const FAULTS = {
  'kill-owner': [end('SIGKILL'), leader],
  'kill-standby': [end('SIGKILL'), follower],
  'kill-nats-leader': [end('SIGKILL'), natsLeader],
  'kill-nats-follower': [end('SIGKILL'), natsFollower],
  'stop-owner': [end('SIGTERM'), leader],
  'freeze-owner': [freeze, leader],
  'freeze-standby': [freeze, follower],
  'freeze-nats-leader': [freeze, natsLeader],
  'starve-owner': [starve, leader],
  'starve-nats': [starve, natsServers],
  'starve-all': [starve, everything],
  'cut-owner': [cut, leader],
  'cut-owner-from-all': [isolate, leader],
  'cut-standby': [cut, follower],
  'cut-nats-leader': [cut, natsLeader],
  'cut-nats-follower': [cut, natsFollower],
  'deafen-owner': [deafen, leader],
  'deafen-nats-leader': [deafen, natsLeader],
  'mute-owner': [mute, leader],
  'mute-nats-leader': [mute, natsLeader],
  'part-owner-from-nats-leader': [part, both(leader, natsLeader)],
  'part-nats-leader-from-follower': [part, both(natsLeader, natsFollower)],
  'slow-network': [slow, everything],
  // It shows the pauses that a busy machine causes by itself.
  nothing: [freeze, async () => []],
} satisfies Record<string, [Action, Target]>;

type SingleFault = keyof typeof FAULTS;
/** `a+b` means both at once. */
export type Fault = SingleFault | `${SingleFault}+${string}`;

export const SINGLE_FAULTS = Object.keys(FAULTS).filter((name) => name !== 'nothing') as Fault[];

export function parseFault(text: string): Fault {
  const unknown = text.split('+').find((name) => !Object.hasOwn(FAULTS, name));
  if (unknown === undefined) return text as Fault;
  throw new Error(`There is no fault ${unknown}. The faults are ${SINGLE_FAULTS.join(', ')}`);
}

/** Injects a fault, undoes it when `meanwhile` has ended, and waits until the deployment has settled. */
export async function suffer(
  deployment: Deployment,
  fault: Fault,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const strikes: (() => Undo | Promise<Undo>)[] = [];
  // All victims are chosen first, because one fault may change who leads.
  for (const name of parseFault(fault).split('+')) {
    const [action, target]: [Action, Target] = FAULTS[name as SingleFault];
    const victims = await target(deployment);
    strikes.push(() => action(victims, deployment));
  }
  const undos: Undo[] = [];
  try {
    for (const strike of strikes) undos.unshift(await strike());
    await meanwhile?.();
  } finally {
    for (const undo of undos) await undo();
  }
  await deployment.settled();
}
