import { DataMissing } from '../../../cluster/join.js';
import { CONTROLLER } from '../../../core/ports/peer-partitions.js';
import { problemOf } from './findings.js';
import type { Inventory } from './inventory.js';

/**
 * Creates the streams of new partitions, and checks the controller's, without whose definitions a node can serve nothing.
 * `isPatient` means that this process has been a member before.
 */
export async function prepareToServe(
  inventory: Inventory,
  { partitions, isPatient }: { readonly partitions: number; readonly isPatient: boolean },
): Promise<void> {
  if (isPatient && inventory.partitionCount === 0)
    throw new DataMissing(
      "NATS has lost all of this cluster's streams. Restore them, or stop the nodes and import a backup. To begin an empty cluster, restart a node",
    );
  await inventory.grow(partitions);
  const { finding } = await inventory.inspect(CONTROLLER);
  if (finding !== undefined) throw new DataMissing(problemOf(CONTROLLER, finding).message);
}
