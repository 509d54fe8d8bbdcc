import { DataMissing } from '../../../cluster/join.js';
import { CONTROLLER } from '../../../core/ports/peer-partitions.js';
import { problemOf } from './findings.js';
import type { Inventory } from './inventory.js';

interface Start {
  readonly partitions: number;
  /** This process has been a member before. */
  readonly isPatient: boolean;
  /** `NATS_REQUIRE_EXISTING` */
  readonly requireExisting: boolean;
}

/** The error of `NATS_REQUIRE_EXISTING`. */
export function noStreams(): DataMissing {
  return new DataMissing(
    "NATS has none of this cluster's streams. Check NATS_NAME and the names of NATS's accounts, or stop the nodes and import a backup. To begin an empty cluster, unset NATS_REQUIRE_EXISTING",
  );
}

/** Creates the streams of new partitions, and checks the controller's, without whose definitions a node can serve nothing. */
export async function prepareToServe(
  inventory: Inventory,
  { partitions, isPatient, requireExisting }: Start,
): Promise<void> {
  if (requireExisting && inventory.partitionCount === 0) throw noStreams();
  if (isPatient && inventory.partitionCount === 0)
    throw new DataMissing(
      "NATS has lost all of this cluster's streams. Restore them, or stop the nodes and import a backup. To begin an empty cluster, restart a node",
    );
  await inventory.grow(partitions);
  const { finding } = await inventory.inspect(CONTROLLER);
  if (finding !== undefined) throw new DataMissing(problemOf(CONTROLLER, finding).message);
}
