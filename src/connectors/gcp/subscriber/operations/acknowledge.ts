import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { GcpServices } from '../../services.ts';
import { checkAckRequestStrictly, checkAttachedStrictly } from '../../strict/request-rules.ts';
import type { AcknowledgeRequestView } from '../../wire/acknowledge.ts';
import { ackFailure, acknowledgeIds, requireAckIds } from '../settle.ts';

export async function acknowledge(
  services: GcpServices,
  { subscription, ackIds }: AcknowledgeRequestView,
): Promise<Empty> {
  const live = services.subscriptions.require(subscription);
  requireAckIds(ackIds);
  checkAckRequestStrictly(services.strict, subscription, ackIds);
  checkAttachedStrictly(services.strict, live.info.resource);
  const isDurable = services.placement.isPartitioned;
  const outcome = await acknowledgeIds(services, live, { ackIds, isDurable });
  if (outcome.invalid.length + outcome.unordered.length > 0)
    throw ackFailure(services, subscription, ackIds, outcome);
  return create(EmptySchema);
}
