import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { GcpServices } from '../../services.ts';
import type { DeleteSnapshotRequest } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Deletes a snapshot. Subscriptions that were reset to it are not affected. */
export async function deleteSnapshot(
  { broker, snapshots }: GcpServices,
  request: DeleteSnapshotRequest,
): Promise<Empty> {
  await broker.change(snapshots.deletion(snapshots.require(request.snapshot)));
  return create(EmptySchema);
}
