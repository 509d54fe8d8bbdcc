import type { Limit } from '../../flow-script.ts';
import { createQueue, type Queue, type QueueSpec } from '../queues.ts';
import type { Scene } from '../scene.ts';
import type { Entry } from '../sender.ts';

/** A delay that only the test clock ends. */
export const DELAY_MS = 240_000;

/** What a way must build. */
export interface Order {
  readonly scene: Scene;
  /** The kind of the queues at its end, and one specification for each. */
  readonly into: string;
  readonly targets: readonly QueueSpec[];
  readonly from: string;
  readonly isStaged: boolean;
}

export interface Path {
  readonly entry: Entry;
  readonly targets: readonly Queue[];
  /** Begins the move. */
  readonly start?: () => Promise<unknown>;
  readonly unwrap?: (body: Buffer) => Buffer;
  /** Called while no message arrives. */
  readonly hurry?: () => Promise<void>;
  /** The way itself keeps no order. */
  readonly isUnordered?: boolean;
}

/** One way in which messages get from a sender to a queue. */
export interface Way {
  /** The keys in `QUEUE_KINDS` of its possible ends. */
  readonly into: readonly string[];
  /** The choices for `Course.from`. */
  readonly from?: readonly string[];
  /** Default: the quota and the alarm. A way with `full` neither drops a message for a full queue nor passes its limit. */
  readonly limits?: readonly Limit[];
  /** It can end at several queues, each of which gets every message. */
  readonly fansOut?: true;
  /** Whether the move can begin over a backlog, or must. Absent: each message moves when it is sent. */
  readonly staging?: 'optional' | 'required';
  readonly needs?: 'clock' | 'bridge';
  build(order: Order): Promise<Path>;
}

export async function createTargets(
  { scene, into, targets }: Order,
  more: Partial<QueueSpec> = {},
): Promise<Queue[]> {
  const queues: Queue[] = [];
  for (const spec of targets) queues.push(await createQueue(scene, into, { ...spec, ...more }));
  return queues;
}

/** The queue in which messages wait for the move. */
export function createSource({ scene }: Order, kind: string, fields?: QueueSpec['fields']): Promise<Queue> {
  return createQueue(scene, kind, { name: `${scene.name}-source`, fields });
}

export function endDelays({ scene }: Order): Promise<void> {
  return scene.world.broker.advance(DELAY_MS + 1000);
}

/** Fails every message of a queue until the flow ends. */
export async function keepFailing({ scene }: Order, queue: Queue, how: 'release' | 'reject'): Promise<void> {
  const consumer = await (await scene.connect(queue.protocol)).consume(queue.source, { prefetch: 10 });
  scene.inBackground(async () => {
    while (!scene.isOver) await consumer[how]!(await consumer.take(10, 20));
  });
}
