import type { Connection } from '../client.ts';
import type { Host } from '../host.ts';
import type { AmqpWorld } from '../world.ts';
import { Bindings } from './bindings.ts';
import { Conflicts } from './conflicts.ts';
import { Delays } from './delays.ts';
import { Deletions } from './deletions.ts';
import { Jobs } from './jobs.ts';
import { Management } from './management.ts';
import { Replies } from './replies.ts';
import { SharedPrefetch } from './shared-prefetch.ts';
import { Shovels } from './shovels.ts';
import { SingleConsumers } from './single-consumers.ts';
import { SoleConsumers } from './sole-consumers.ts';
import { Streams } from './streams.ts';
import { TemporaryQueues } from './temporary-queues.ts';
import { Transactions } from './transactions.ts';
import { Turns } from './turns.ts';
import { WaitingConsumers } from './waiting-consumers.ts';
import { Workers } from './workers.ts';

/** One kind of application. The simulation calls its methods in this order. */
export interface Workload {
  /** Called for every member, when its connectors have started. */
  onStarted?(host: Host): void;
  /** Declares what it needs, before the faults. */
  setUp(connection: Connection): Promise<void>;
  /** Starts its clients. They publish until the world `isEnding`, and consume until it `isOver`. */
  start(): void;
  /** Called when the cluster has recovered, and the consumers are still connected. */
  check?(): Promise<void>;
  /** Called when the clients have left. It removes what the broker need not remove by itself. */
  cleanUp?(): Promise<void>;
}

const WORKLOADS = [
  SoleConsumers,
  Deletions,
  Jobs,
  Bindings,
  Transactions,
  Workers,
  SingleConsumers,
  TemporaryQueues,
  SharedPrefetch,
  Shovels,
  Conflicts,
  Delays,
  Replies,
  Streams,
  Management,
  WaitingConsumers,
  Turns,
];
/** It has no factor in common with the number of workloads, so successive seeds give each of them the same share. */
const STRIDE = 7;

/** A few at a time keep a seed short and its history readable. */
export function workloadsOf(world: AmqpWorld): readonly Workload[] {
  const start = (world.seed % WORKLOADS.length) * STRIDE;
  const chosen = new Set([0, 1, 2, 3, 4].map((i) => WORKLOADS[(start + i) % WORKLOADS.length]));
  return [...chosen.add(world.pick(WORKLOADS))].flatMap((Kind) =>
    Kind === undefined ? [] : new Kind(world),
  );
}
