/* What a fault does to programs, links and clocks. Each action returns the function that undoes it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Deployment } from './deployment.ts';
import { asHosts } from './hosts.ts';
import type { Program } from './program.ts';

export type Undo = () => unknown;
export type Action = (victims: readonly Program[], deployment: Deployment) => Undo | Promise<Undo>;

/** How long a starved program waits for each turn. The longest waits are around the node lease of 2 seconds. */
const STARVED_WAITS_MS = [200, 900, 100, 1_700, 300, 2_100];
const STARVED_TURN_MS = 150;

export function end(signal: NodeJS.Signals): Action {
  return async (victims) => {
    await Promise.all(victims.map((victim) => victim.end(signal)));
    return () => victims.forEach((victim) => victim.start());
  };
}

export function freeze(victims: readonly Program[]): Undo {
  for (const victim of victims) victim.signal('SIGSTOP');
  return () => victims.forEach((victim) => victim.signal('SIGCONT'));
}

/** Gives the programs a seventh of the time, in irregular turns, as an overloaded host does. */
export function starve(victims: readonly Program[]): Undo {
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

/** Does the actions in this order, and undoes them in reverse. */
export function inTurn(...actions: readonly Action[]): Action {
  return async (victims, deployment) => {
    const undos: Undo[] = [];
    const undoAll = async (): Promise<void> => {
      for (const undo of undos) await undo();
    };
    try {
      for (const action of actions) undos.unshift(await action(victims, deployment));
    } catch (error) {
      await undoAll();
      throw error;
    }
    return undoAll;
  };
}

function onLinks(harm: 'detach' | 'slow'): Action {
  return (victims, deployment) => {
    const cluster = asHosts(deployment);
    const undos = cluster.hostsOf(victims).map(({ address }) => cluster.network[harm](address));
    return () => undos.forEach((undo) => undo());
  };
}

export const silence = onLinks('detach');
export const slow = onLinks('slow');

/** Drops what the victims and the other programs send each other. */
function drop(directions: readonly ('to' | 'from')[], others: 'programs' | 'servers' = 'programs'): Action {
  return (victims, deployment) => {
    const cluster = asHosts(deployment);
    const rest = cluster[others].filter((one) => !victims.includes(one));
    return cluster.network.drop(
      directions.flatMap((way) =>
        way === 'to' ? cluster.packets(rest, victims) : cluster.packets(victims, rest),
      ),
    );
  };
}

export const cut = drop(['to', 'from']);
export const cutFromPeers = drop(['to', 'from'], 'servers');
export const deafen = drop(['to']);
export const mute = drop(['from']);

export const cutFromClients: Action = (victims, deployment) => {
  const cluster = asHosts(deployment);
  const from = cluster.network.clientAddress;
  return cluster.network.drop(cluster.hostsOf(victims).map(({ address }) => ({ from, to: address })));
};

/** Separates the victims from each other, while all others reach them. */
export const part: Action = (victims, deployment) => {
  const cluster = asHosts(deployment);
  return cluster.network.drop(cluster.packets(victims, victims));
};

/** A node either starts with the wrong clock, or its clock jumps while it runs. The correction is always a jump. */
export function shiftClock(offsetMs: number, when: 'at-start' | 'running'): Action {
  return async (victims, deployment) => {
    const { node } = asHosts(deployment).hostsOf(victims)[0]!;
    if (when === 'at-start') await node.end('SIGTERM');
    node.setClockOffset(offsetMs);
    node.start();
    return () => node.setClockOffset(0);
  };
}
