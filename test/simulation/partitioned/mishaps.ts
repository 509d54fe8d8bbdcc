import { WALL_OFFSET_MS_MAX, type Disaster } from '../disasters.js';
import type { Changes } from './changes.js';
import type { Member } from './member.js';
import type { PartitionedWorld } from './world.js';

/** A node has looked at its clocks by then: a sleep that makes up for a jump at once, nobody can notice. */
const LOOKED_MS = 30;

/** What can go wrong among partitions only, and takes too many coincidences to come by itself. */
export function mishapsOf(world: PartitionedWorld, changes: Changes): readonly Disaster[] {
  const { random, network, time, calls } = world;
  const anyOf = (members: readonly Member[]): Member | undefined => members[random.below(members.length)];
  const holdUp = (from: Member | undefined, to: Member | undefined, ms: number): void => {
    if (from === undefined || to === undefined) return;
    world.tell(`what ${from.name} says to ${to.name} is held up for ${ms} ms`);
    network.holdUp(from.process, to.process, ms);
  };

  const lateWords: Disaster = () => {
    const from = anyOf(world.members);
    holdUp(from, anyOf(world.members.filter((one) => one !== from)), 50 + random.below(2500));
  };

  /** One node does not hear of new queues, and inherits partitions meanwhile. */
  const staleHeir: Disaster = (disasters) => {
    const home = world.members.find(({ process }) => process.isOwner);
    const heir = anyOf(world.members.filter((one) => one !== home && !one.process.isGateway));
    const third = world.members.find((one) => one !== home && one !== heir);
    holdUp(home, heir, 800 + random.below(1000));
    for (const _ of world.journals) calls.supervise(changes.create());
    const index = world.machines.findIndex(({ process }) => process === third?.process);
    time.after(400 + random.below(300), () => disasters.remove(index));
  };

  /** Neither of its clocks tells then how long it slept. */
  const setBackAndAsleep: Disaster = () => {
    const { faults, process } = world.machines[random.below(world.machines.length)] ?? {};
    if (faults === undefined || process?.isPaused !== false) return;
    world.tell(`the wall clock of ${process.name} is set back, and it sleeps`);
    faults.wallOffsetMs = -WALL_OFFSET_MS_MAX;
    time.after(LOOKED_MS, () => {
      if (process.isPaused || world.isEnding) return;
      process.pause();
      time.after(500 + random.below(1000), () => process.resume(true));
    });
  };

  /** Any node, where the others mostly hit home. */
  const removal: Disaster = (disasters) => disasters.remove(random.below(world.machines.length));

  return [lateWords, lateWords, staleHeir, staleHeir, setBackAndAsleep, removal, removal];
}
