import type { SeededIds } from '../../../src/base/ids.js';
import { sleep } from '../exercise.js';
import type { Machine } from './machine.js';
import type { Machines } from './machines.js';
import type { Network, Side } from '../../rig/deployments/network.js';
import { starve } from './starve.js';

type Undo = () => Promise<void>;
type Pick = (machines: Machines) => Promise<Machine>;

/** A fault that can be injected and undone. */
export interface Fault {
  readonly name: string;
  /**
   * Chooses the target. Resolves with a function that injects the fault, which resolves with a function that
   * undoes it.
   */
  aim(machines: Machines): Promise<() => Promise<Undo>>;
}

const HOLD_MS_MIN = 2_000;
const HOLD_MS_MORE = 5_000;
const FROZEN_MS = 5_000;

/** Ends a program, and starts it again when the fault is undone. */
function killed(name: string, who: Pick, signal?: NodeJS.Signals): Fault {
  return {
    name,
    aim: async (machines) => {
      const machine = await who(machines);
      return async () => {
        await machine.end(signal);
        return () => {
          machine.start();
          return Promise.resolve();
        };
      };
    },
  };
}

/** A network fault that is injected and undone synchronously. */
interface Break {
  readonly strike: (network: Network) => void;
  readonly heal: (network: Network) => void;
}

function ofNetwork(name: string, aim: (machines: Machines) => Promise<Break>): Fault {
  return {
    name,
    aim: async (machines) => {
      const { network } = machines;
      const { strike, heal } = await aim(machines);
      return () => {
        strike(network);
        return Promise.resolve(() => {
          heal(network);
          return Promise.resolve();
        });
      };
    },
  };
}

/** Disconnects a machine from the given networks. */
function cut(name: string, who: Pick, sides: readonly Side[]): Fault {
  return ofNetwork(name, async (machines) => {
    const machine = await who(machines);
    return {
      strike: (network) => sides.forEach((side) => network.cut(machine.name, side)),
      heal: (network) => sides.forEach((side) => network.heal(machine.name, side)),
    };
  });
}

/** Drops the NATS traffic to a machine, or from it, while the other direction works. */
function cutOneWay(name: string, who: Pick, direction: 'to' | 'from'): Fault {
  return ofNetwork(name, async (machines) => {
    const machine = await who(machines);
    return {
      strike: (network) => network.cutOneWay(machine.name, 'nats', direction),
      heal: (network) => network.heal(machine.name, 'nats'),
    };
  });
}

/** Separates two machines from each other, while all others reach both. */
function parted(name: string, one: Pick, other: Pick): Fault {
  return ofNetwork(name, async (machines) => {
    const [first, second] = [(await one(machines)).name, (await other(machines)).name];
    return {
      strike: (network) => network.part(first, second, 'nats'),
      heal: (network) => network.join(first, second, 'nats'),
    };
  });
}

function frozen(name: string, who: Pick): Fault {
  return {
    name,
    aim: async (machines) => {
      const machine = await who(machines);
      return () => {
        machine.signal('SIGSTOP');
        return Promise.resolve(async () => {
          await sleep(Math.max(0, FROZEN_MS - HOLD_MS_MIN));
          machine.signal('SIGCONT');
        });
      };
    },
  };
}

function starved(name: string, who: (machines: Machines) => Promise<readonly Machine[]>): Fault {
  return {
    name,
    aim: async (machines) => {
      const victims = await who(machines);
      return async () => starve(victims);
    },
  };
}

const slowNetwork = ofNetwork('slow-network', (machines) => {
  const names = [...machines.nodes, ...machines.servers].map(({ name }) => name);
  return Promise.resolve({
    strike: (network) => names.forEach((name) => network.slow(name, 'nats')),
    heal: (network) => names.forEach((name) => network.heal(name, 'nats')),
  });
});

/** No fault. It shows the pauses that a busy machine causes by itself. */
const nothing = ofNetwork('nothing', () =>
  Promise.resolve({ strike: () => undefined, heal: () => undefined }),
);

/** Two faults at once. Both targets are chosen before either fault is injected. */
function together(one: Fault, other: Fault): Fault {
  return {
    name: `${one.name}+${other.name}`,
    aim: async (machines) => {
      const strikes = [await one.aim(machines), await other.aim(machines)];
      return async () => {
        const undone: Undo[] = [];
        for (const strike of strikes) undone.unshift(await strike());
        return async () => {
          for (const undo of undone) await undo();
        };
      };
    },
  };
}

const leader = (machines: Machines): Promise<Machine> => machines.controllerLeader();
const follower = (machines: Machines): Promise<Machine> => machines.controllerFollower();
const natsLeader = (machines: Machines): Promise<Machine> => machines.natsLeader();
/** A server that does not lead the journal's stream. */
const natsFollower = async (machines: Machines): Promise<Machine> => {
  const leading = await machines.natsLeader();
  return machines.servers.find((server) => server !== leading) ?? leading;
};

const SINGLE: readonly Fault[] = [
  killed('kill-owner', leader),
  cut('cut-owner', leader, ['nats']),
  killed('kill-nats-leader', natsLeader),
  killed('stop-owner', leader, 'SIGTERM'),
  killed('kill-standby', follower),
  cut('cut-owner-from-all', leader, ['nats', 'clients']),
  cut('cut-standby', follower, ['nats']),
  cut('cut-nats-leader', natsLeader, ['nats']),
  cut('cut-nats-follower', natsFollower, ['nats']),
  killed('kill-nats-follower', natsFollower),
  frozen('freeze-owner', leader),
  frozen('freeze-standby', follower),
  frozen('freeze-nats-leader', natsLeader),
  starved('starve-owner', async (machines) => [await leader(machines)]),
  starved('starve-nats', async ({ servers }) => servers),
  starved('starve-all', async ({ nodes, servers }) => [...nodes, ...servers]),
  cutOneWay('deafen-owner', leader, 'to'),
  cutOneWay('mute-owner', leader, 'from'),
  cutOneWay('deafen-nats-leader', natsLeader, 'to'),
  cutOneWay('mute-nats-leader', natsLeader, 'from'),
  parted('part-owner-from-nats-leader', leader, natsLeader),
  parted('part-nats-leader-from-follower', natsLeader, natsFollower),
  slowNetwork,
];

/** Pairs of faults that a cluster of three nodes and three NATS servers must survive. */
const PAIRS = [
  'kill-owner+kill-nats-leader',
  'freeze-owner+kill-nats-follower',
  'cut-owner+mute-nats-leader',
  'deafen-owner+kill-standby',
  'kill-owner+freeze-standby',
  'stop-owner+cut-nats-leader',
  'slow-network+kill-owner',
];

/** How long a fault lasts. */
export function holdMs(random: SeededIds): number {
  return HOLD_MS_MIN + random.below(HOLD_MS_MORE);
}

/**
 * Yields the named faults endlessly, where `a+b` means two at once. Without names, it yields all faults, in a new order
 * each time.
 */
export function* schedule(names: readonly string[], random: SeededIds): Generator<Fault, never> {
  for (;;) {
    yield* names.map(byName);
    if (names.length > 0) continue;
    const left = [...SINGLE, ...PAIRS.map(byName)];
    while (left.length > 0) yield* left.splice(random.below(left.length), 1);
  }
}

function byName(wanted: string): Fault {
  return wanted.split('+').map(single).reduce(together);
}

function single(wanted: string): Fault {
  const found = [...SINGLE, nothing].find(({ name }) => name === wanted);
  if (found !== undefined) return found;
  throw new Error(`no fault ${wanted}; there are ${SINGLE.map(({ name }) => name).join(', ')}`);
}
