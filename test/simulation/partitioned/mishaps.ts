import { WALL_OFFSET_MS_MAX, type Disaster } from '../disasters.ts';
import type { Changes } from './changes.ts';
import type { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';

/**
 * A node has read its clocks within this time. No node could notice a sleep that immediately cancels out a clock jump.
 */
const CLOCK_READ_MS = 30;

/** Faults that are specific to several partitions and need too many coincidences to happen by chance. */
export function mishapsOf(world: PartitionedWorld, changes: Changes): readonly Disaster[] {
  const { random, network, time, calls } = world;
  const anyOf = (members: readonly Member[]): Member | undefined => members[random.below(members.length)];
  const holdUp = (from: Member | undefined, to: Member | undefined, ms: number): void => {
    if (from === undefined || to === undefined) return;
    world.tell(`what ${from.name} says to ${to.name} is held up for ${ms} ms`);
    network.holdUp(from.process, to.process, ms);
  };

  const delayedMessages: Disaster = () => {
    const from = anyOf(world.members);
    holdUp(from, anyOf(world.members.filter((one) => one !== from)), 50 + random.below(2500));
  };

  /** One node does not learn of new queues, and inherits partitions meanwhile. */
  const staleHeir: Disaster = (disasters) => {
    const controller = world.members.find(({ process }) => process.isLeader);
    const heir = anyOf(world.members.filter((one) => one !== controller && !one.process.isGateway));
    const third = world.members.find((one) => one !== controller && one !== heir);
    holdUp(controller, heir, 800 + random.below(1000));
    for (const _ of world.journals) calls.supervise(changes.create());
    const index = world.machines.findIndex(({ process }) => process === third?.process);
    time.after(400 + random.below(300), () => disasters.remove(index));
  };

  /** Neither of the node's clocks then shows how long it slept. */
  const setBackAndAsleep: Disaster = () => {
    const { faults, process } = world.machines[random.below(world.machines.length)] ?? {};
    if (faults === undefined || process?.isPaused !== false) return;
    world.tell(`the wall clock of ${process.name} is set back, and it sleeps`);
    faults.wallOffsetMs = -WALL_OFFSET_MS_MAX;
    time.after(CLOCK_READ_MS, () => {
      if (process.isPaused || world.isEnding) return;
      process.pause();
      time.after(500 + random.below(1000), () => process.resume(true));
    });
  };

  /** Stops any node, whereas the other disasters mostly hit the controller's leader. */
  const removal: Disaster = (disasters) => disasters.remove(random.below(world.machines.length));

  return [delayedMessages, delayedMessages, staleHeir, staleHeir, setBackAndAsleep, removal, removal];
}
