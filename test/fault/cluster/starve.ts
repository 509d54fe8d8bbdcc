import { sleep } from '../exercise.js';
import type { Machine } from './machine.js';

/** How long a starved program waits for each turn. The longest waits are around the node lease of 2 seconds. */
const WAITS_MS = [200, 900, 100, 1_700, 300, 2_100];
const TURN_MS = 150;

/** Gives the programs a seventh of the time, in irregular turns, as an overloaded host does. Returns what ends that. */
export function starve(machines: readonly Machine[]): () => Promise<void> {
  let isOver = false;
  const loop = async (): Promise<void> => {
    for (let turn = 0; !isOver; turn++) {
      for (const machine of machines) machine.signal('SIGSTOP');
      await sleep(WAITS_MS[turn % WAITS_MS.length]!);
      for (const machine of machines) machine.signal('SIGCONT');
      await sleep(TURN_MS);
    }
  };
  const looping = loop();
  return () => {
    isOver = true;
    return looping;
  };
}
