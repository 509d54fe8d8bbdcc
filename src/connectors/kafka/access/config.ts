/** The settings that declare ACLs and quotas, and Kafka's names for the parts of an ACL. */
import * as v from 'valibot';
import { listSetting } from '../../../input/schemas/settings.ts';
import { filledText, oneOf, structure, whole } from '../../../input/schemas/shapes.ts';

/** In the order of Kafka's codes. */
export const RESOURCE_TYPES = [
  'topic',
  'group',
  'cluster',
  'transaction',
  'delegation-token',
  'user',
] as const;
export type ResourceType = (typeof RESOURCE_TYPES)[number];

/** In the order of Kafka's codes. */
export const OPERATIONS = [
  'All',
  'Read',
  'Write',
  'Create',
  'Delete',
  'Alter',
  'Describe',
  'ClusterAction',
  'DescribeConfigs',
  'AlterConfigs',
  'IdempotentWrite',
  'CreateTokens',
  'DescribeTokens',
  'TwoPhaseCommit',
] as const;
export type Operation = (typeof OPERATIONS)[number];

/** In a quota, Kafka's word for each user or client id that has no quota of its own. */
export const DEFAULT_ENTITY = '<default>';

/** The value of `superUsers` with which a test's fixture needs no setting to create users and ACLs. */
export const AUTO_SUPER_USERS = 'auto';

export function namesSuperUsers(superUsers: string): boolean {
  return superUsers !== '' && superUsers !== AUTO_SUPER_USERS;
}

const operations = v.optional(v.pipe(v.array(oneOf(OPERATIONS)), v.readonly()));

const aclDefinition = structure({
  principal: filledText,
  resourceType: oneOf(RESOURCE_TYPES),
  resourceName: filledText,
  patternType: v.optional(oneOf(['literal', 'prefixed'])),
  host: v.optional(filledText),
  allow: operations,
  deny: operations,
  optional: v.optional(v.boolean()),
});
export type AclDefinition = v.InferOutput<typeof aclDefinition>;

const quotaDefinition = structure({
  user: v.optional(filledText),
  clientId: v.optional(filledText),
  producerByteRate: v.optional(whole(0)),
  consumerByteRate: v.optional(whole(0)),
  optional: v.optional(v.boolean()),
});
export type QuotaDefinition = v.InferOutput<typeof quotaDefinition>;

export const accessSettings = {
  acls: listSetting(
    aclDefinition,
    '[ACLs](reference/kafka-acls.md#declare-them) to declare. With the authorizer off, as in `dev`, the broker leaves out an `optional` one, and does not start with any other.',
    { declarations: true },
  ),
  quotas: listSetting(
    quotaDefinition,
    '[Byte rates](reference/kafka-acls.md#declare-them) to declare for a user, a client id or both. A rate of 0 means none. ' +
      'A broker without an administrator does not start with one, unless it is `optional`.',
    { declarations: true },
  ),
};
