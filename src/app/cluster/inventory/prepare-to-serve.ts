import { DataMissing } from '../../../cluster/join.ts';
import { CONTROLLER } from '../../../core/ports/peer-partitions.ts';
import { problemOf } from './findings.ts';
import type { Inventory } from './inventory.ts';

interface Start {
  readonly partitions: number;
  /** This process has been a member before. */
  readonly isPatient: boolean;
  /** See `stepToBeginEmpty`. */
  readonly stepToBeginEmpty: string | undefined;
}

/** The error of a node that must not begin an empty cluster. */
export function noStreams(stepToBeginEmpty: string): DataMissing {
  return new DataMissing(
    `NATS has none of this cluster's streams. Check NATS_NAME and the names of NATS's accounts, or stop the nodes and import a backup. To begin an empty cluster, ${stepToBeginEmpty}`,
  );
}

/** Creates the streams of new partitions, and checks the controller's, without whose definitions a node can serve nothing. */
export async function prepareToServe(
  inventory: Inventory,
  { partitions, isPatient, stepToBeginEmpty }: Start,
): Promise<void> {
  if (stepToBeginEmpty !== undefined && inventory.partitionCount === 0) throw noStreams(stepToBeginEmpty);
  if (isPatient && inventory.partitionCount === 0)
    throw new DataMissing(
      "NATS has lost all of this cluster's streams. Restore them, or stop the nodes and import a backup. To begin an empty cluster, restart a node",
    );
  await inventory.grow(partitions);
  const { finding } = await inventory.inspect(CONTROLLER);
  if (finding !== undefined) throw new DataMissing(problemOf(CONTROLLER, finding).message);
}
