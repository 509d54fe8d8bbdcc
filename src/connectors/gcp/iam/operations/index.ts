import { retried, type Operations } from '../../requests/unary.ts';
import { getIamPolicy } from './get-iam-policy.ts';
import { setIamPolicy } from './set-iam-policy.ts';
import { testIamPermissions } from './test-iam-permissions.ts';

/** google.iam.v1.IAMPolicy. */
export const IAM_OPERATIONS: Operations = {
  getIamPolicy,
  testIamPermissions,
  setIamPolicy: retried(setIamPolicy),
};
