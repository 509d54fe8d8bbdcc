import { status } from '../../../../transport/grpc/status-codes.ts';
import { invalidArgument, StatusError } from '../../errors.ts';
import { masked } from '../../requests/field-mask.ts';
import type { GcpServices } from '../../services.ts';
import { checkPolicyStrictly } from '../../strict/request-rules.ts';
import type { SetIamPolicyRequest } from '../../wire/gen/google/iam/v1/iam_policy_pb.ts';
import { PolicySchema, type Policy } from '../../wire/gen/google/iam/v1/policy_pb.ts';
import { policyKey, policyOf, storePolicy } from '../policies.ts';

const VERSIONS: ReadonlySet<number> = new Set([0, 1, 3]);
const RULE = {
  request: 'SetIamPolicyRequest',
  mutable: new Set(['bindings', 'etag', 'version', 'audit_configs']),
};

/**
 * Stores a resource's policy. Policies are not enforced: the broker's access rules decide what is
 * allowed. A policy with a stale etag is refused with ABORTED.
 */
export async function setIamPolicy(
  { broker, catalog, strict }: GcpServices,
  { resource, policy, updateMask }: SetIamPolicyRequest,
): Promise<Policy> {
  const key = policyKey(catalog, resource);
  if (policy === undefined) throw invalidArgument('The SetIamPolicyRequest must have a policy.');
  if (!VERSIONS.has(policy.version)) {
    throw invalidArgument(`Invalid policy version given (version=${policy.version}). It must be 0, 1 or 3.`);
  }
  const present = policyOf(broker, key);
  if (policy.etag.length > 0 && Buffer.compare(policy.etag, present.policy.etag) !== 0) {
    throw new StatusError(
      status.ABORTED,
      'There were concurrent policy changes. Please retry the whole read-modify-write with exponential backoff.',
    );
  }
  const wanted =
    updateMask === undefined
      ? policy
      : masked(PolicySchema, { current: present.policy, patch: policy }, updateMask, RULE);
  checkPolicyStrictly(strict, resource, { ...wanted, version: policy.version });
  return storePolicy(broker, key, { policy: wanted, version: present.version });
}
