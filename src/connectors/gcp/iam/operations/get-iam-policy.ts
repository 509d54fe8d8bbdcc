import type { GcpServices } from '../../services.ts';
import type { GetIamPolicyRequest } from '../../wire/gen/google/iam/v1/iam_policy_pb.ts';
import type { Policy } from '../../wire/gen/google/iam/v1/policy_pb.ts';
import { policyKey, policyOf } from '../policies.ts';

/** The policy that was set on a resource, or an empty one. */
export function getIamPolicy({ broker, catalog }: GcpServices, request: GetIamPolicyRequest): Policy {
  return policyOf(broker, policyKey(catalog, request.resource)).policy;
}
