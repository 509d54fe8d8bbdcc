import type { Consumer } from '../../../support/uniform-clients/client.ts';
import { createQueue, type Queue } from '../queues.ts';
import type { Scene } from '../scene.ts';
import type { Entry } from '../sender.ts';

export interface System {
  readonly entry: Entry;
  readonly queue: Queue;
  /** The other queues to which a setting may send messages. `<side>` in a value stands for the first one's address. */
  readonly sides: readonly Queue[];
  readonly apply: (changes: Readonly<Record<string, unknown>>) => Promise<unknown>;
  /** Lets the backlog go on to `queue`. */
  readonly resume?: () => Promise<unknown>;
  /** Replaces the consumer of `queue`. It promises no order. */
  readonly consume?: () => Promise<Consumer>;
}

export interface Subject {
  /** The keys in `QUEUE_KINDS` that the backlog can be in. */
  readonly queues: readonly string[];
  /** Whether a consumer can hold or release the first messages during the change. */
  readonly hasStates: boolean;
  readonly needsClock?: true;
  /** Each change replaces the whole definition, so it can also leave the setting out. */
  readonly canUnset?: true;
  build(scene: Scene, kind: string): Promise<System>;
}

export const main = (scene: Scene, kind: string): Promise<Queue> =>
  createQueue(scene, kind, { name: scene.name });
export const side = (scene: Scene, kind: string): Promise<Queue> =>
  createQueue(scene, kind, { name: `${scene.name}-side` });
