import { create } from '@bufbuild/protobuf';
import { may, sees } from '../../requests/access.js';
import type { GcpServices } from '../../services.js';
import {
  TestIamPermissionsResponseSchema,
  type TestIamPermissionsRequest,
  type TestIamPermissionsResponse,
} from '../../wire/gen/google/iam/v1/iam_policy_pb.js';
import { meaningOf } from '../permissions.js';
import { policyKey } from '../policies.js';

/**
 * Which of the permissions the caller has: by the server's own access rules; all, where there are none. Policies of resources are
 * kept, not enforced. Of what its caller may not know of it says nothing, as Google's, be it there or not.
 */
export function testIamPermissions(
  { catalog, client }: GcpServices,
  { resource, permissions }: TestIamPermissionsRequest,
): TestIamPermissionsResponse {
  const { projects } = catalog;
  if (client !== undefined && !sees({ client, projects }, resource))
    return create(TestIamPermissionsResponseSchema);
  const [collection = ''] = policyKey(catalog, resource).split('/');
  if (client === undefined) return create(TestIamPermissionsResponseSchema, { permissions });
  return create(TestIamPermissionsResponseSchema, {
    permissions: permissions.filter((permission) => {
      const meaning = meaningOf(collection, permission);
      return meaning === 'sight' || (meaning !== undefined && may({ client, projects }, meaning, resource));
    }),
  });
}
