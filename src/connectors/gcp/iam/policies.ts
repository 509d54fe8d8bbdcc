import { createHash } from 'node:crypto';
import { create, fromJson, toBinary, toJson, type JsonValue } from '@bufbuild/protobuf';
import type { Broker, BrokerView } from '../../../core/broker-api.ts';
import type { Change } from '../../../core/registry/types.ts';
import { invalidArgument } from '../errors.ts';
import { POLICY_KIND } from '../registry/records.ts';
import { missingResource, type Collection } from '../names/resource-names.ts';
import { KINDS, type Projects } from '../names/projects.ts';
import { PolicySchema, type Policy } from '../wire/gen/google/iam/v1/policy_pb.ts';

/** The etag that Google returns when no policy has been set. */
const EMPTY_ETAG = Buffer.from('ACAB', 'base64');

interface PolicyRecord {
  readonly policy: JsonValue;
}

/** The registry key of a resource's policy; throws `invalid-argument`, and `not-found` when there is no such resource. */
export function policyKey(
  { broker, projects }: { readonly broker: BrokerView; readonly projects: Projects },
  resource: string,
): string {
  const [, , kind = ''] = resource.split('/');
  if (!isCollection(kind)) throw invalidArgument(`Invalid resource name given (name=${resource}).`);
  const id = projects.keyOf(resource, kind);
  if (broker.registry.get(KINDS[kind], id) === undefined) throw missingResource(resource, kind, id);
  return `${kind}/${id}`;
}

/** Returns the stored policy, or an empty one, with the version of its registry entry. */
export function policyOf(broker: Broker, key: string): { readonly policy: Policy; readonly version: number } {
  const entry = broker.registry.get<PolicyRecord>(POLICY_KIND, key);
  if (entry === undefined) return { policy: create(PolicySchema, { etag: EMPTY_ETAG }), version: 0 };
  const policy = fromJson(PolicySchema, entry.value.policy, { ignoreUnknownFields: true });
  return { policy, version: entry.version };
}

/**
 * Stores a policy if the registry entry still has `version`. Returns the policy with its new etag.
 */
export async function storePolicy(
  broker: Broker,
  key: string,
  { policy, version }: { readonly policy: Policy; readonly version: number },
): Promise<Policy> {
  const content = toBinary(PolicySchema, { ...policy, etag: new Uint8Array() });
  const etag = createHash('sha256')
    .update(content)
    .update(`\n${version + 1}`)
    .digest()
    .subarray(0, 8);
  const stored: Policy = { ...policy, etag };
  const value: PolicyRecord = { policy: toJson(PolicySchema, stored) };
  await broker.change([{ do: 'put', kind: POLICY_KIND, key, value, expected: version }]);
  return stored;
}

/** The changes that remove a resource's policy when the resource is deleted. */
export function forgetPolicy(broker: BrokerView, collection: Collection, id: string): Change[] {
  const key = `${collection}/${id}`;
  return broker.registry.get(POLICY_KIND, key) === undefined
    ? []
    : [{ do: 'remove', kind: POLICY_KIND, key }];
}

function isCollection(kind: string): kind is Collection {
  return Object.hasOwn(KINDS, kind);
}
