import type { GcpServices } from '../services.js';
import { retried, type Operations } from '../unary.js';
import { getIamPolicy } from './get-iam-policy.js';
import { setIamPolicy } from './set-iam-policy.js';
import { testIamPermissions } from './test-iam-permissions.js';

/** google.iam.v1.IAMPolicy. */
export function iamOperations(services: GcpServices): Operations {
  return {
    getIamPolicy: getIamPolicy(services),
    testIamPermissions: testIamPermissions(services),
    ...retried(services, {
      setIamPolicy: setIamPolicy(services),
    }),
  };
}
