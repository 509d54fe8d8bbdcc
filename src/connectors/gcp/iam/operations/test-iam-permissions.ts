import { isIdentified } from '../../../../core/access/authority.ts';
import { create } from '@bufbuild/protobuf';
import { may } from '../../requests/access.ts';
import type { GcpServices } from '../../services.ts';
import {
  TestIamPermissionsResponseSchema,
  type TestIamPermissionsRequest,
  type TestIamPermissionsResponse,
} from '../../wire/gen/google/iam/v1/iam_policy_pb.ts';
import { meaningOf } from '../permissions.ts';
import { policyKey } from '../policies.ts';

/**
 * Returns the permissions that the broker's access rules give the caller, or all of them if there
 * are no rules. Stored policies are not consulted. As at Google, a resource that the caller may not
 * see yields an empty list, whether or not it exists.
 */
export function testIamPermissions(
  { catalog, client }: GcpServices,
  { resource, permissions }: TestIamPermissionsRequest,
): TestIamPermissionsResponse {
  const { projects } = catalog;
  if (!may({ client, projects }, 'any', resource)) return create(TestIamPermissionsResponseSchema);
  const [collection = ''] = policyKey(catalog, resource).split('/');
  if (!isIdentified(client)) return create(TestIamPermissionsResponseSchema, { permissions });
  return create(TestIamPermissionsResponseSchema, {
    permissions: permissions.filter((permission) => {
      const meaning = meaningOf(collection, permission);
      return meaning === 'sight' || (meaning !== undefined && may({ client, projects }, meaning, resource));
    }),
  });
}
