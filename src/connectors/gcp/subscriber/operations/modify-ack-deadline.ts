import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { GcpServices } from '../../services.ts';
import { checkAckRequestStrictly, checkAttachedStrictly } from '../../strict/request-rules.ts';
import type { ModifyAckDeadlineRequestView } from '../../wire/acknowledge.ts';
import { ackFailure, modifyAckDeadlines, requireAckIds } from '../settle.ts';

export async function modifyAckDeadline(
  services: GcpServices,
  { subscription, ackIds, ackDeadlineSeconds: seconds }: ModifyAckDeadlineRequestView,
): Promise<Empty> {
  const live = services.subscriptions.require(subscription);
  requireAckIds(ackIds);
  checkAckRequestStrictly(services.strict, subscription, ackIds);
  checkAttachedStrictly(services.strict, live.info.resource);
  const isDurable = services.placement.isPartitioned;
  const outcome = await modifyAckDeadlines(services, live, { ackIds, seconds, isDurable });
  if (outcome.invalid.length > 0) throw ackFailure(services, subscription, ackIds, outcome);
  return create(EmptySchema);
}
