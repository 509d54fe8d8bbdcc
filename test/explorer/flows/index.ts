import type { Flow } from '../flow-script.ts';
import type { World } from '../world/world.ts';
import { fanOut } from './fan-out.ts';
import { change } from './changes/change.ts';
import { reconfiguration } from './changes/reconfiguration.ts';
import { departure } from './departure.ts';
import { plannedMove } from './planned-move.ts';
import { stall } from './stall.ts';
import { turns } from './turns.ts';
import { Scene } from './scene.ts';
import { squeeze } from './squeeze.ts';

const PLAYS: { readonly [Is in Flow['is']]: (scene: Scene, flow: Flow<Is>) => Promise<void> } = {
  squeeze,
  fanOut,
  stall,
  turns,
  plannedMove,
  departure,
  change,
  reconfiguration,
};

export function playFlow<Is extends Flow['is']>(world: World, flow: Flow<Is>): Promise<void> {
  // Other settings could leave their traces in a broker that the next script uses.
  const scene = new Scene(flow.is === 'reconfiguration' ? world.spare() : world, flow.name);
  return scene.run(() => PLAYS[flow.is](scene, flow));
}
