import { retried, type Operations } from '../../requests/unary.js';
import { getIamPolicy } from './get-iam-policy.js';
import { setIamPolicy } from './set-iam-policy.js';
import { testIamPermissions } from './test-iam-permissions.js';

/** google.iam.v1.IAMPolicy. */
export const IAM_OPERATIONS: Operations = {
  getIamPolicy,
  testIamPermissions,
  setIamPolicy: retried(setIamPolicy),
};
