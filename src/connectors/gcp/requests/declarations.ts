import type { MessageShape } from '@bufbuild/protobuf';
import type { ResourceKind } from '../../../core/access/resource.ts';
import {
  need,
  nothing,
  type Declaration,
  type Need,
  type Needs,
  type Right,
} from '../../kit/access/declarations.ts';
import type { Projects } from '../names/projects.ts';
import type { Collection } from '../names/resource-names.ts';
import type { Publisher, Subscriber, Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import type { IAMPolicy } from '../wire/gen/google/iam/v1/iam_policy_pb.ts';
import type { SchemaService } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import type { MessageTransformService } from '../wire/gen/polymq/pubsub/v1/message_transforms_pb.ts';

type Methods = typeof Publisher.method &
  typeof Subscriber.method &
  typeof SchemaService.method &
  typeof IAMPolicy.method &
  typeof MessageTransformService.method;

export interface Asked<Request> {
  readonly projects: Projects;
  readonly request: Request;
}

/** Every change goes through the client's broker or a grant, so the dispatcher records nothing itself. */
type MethodAccess<Request> = Declaration<Asked<Request>> & { readonly audit: 'effects' | 'none' };

/**
 * For each collection, the kind and the channel prefix under which access rules apply. Snapshots
 * and schemas have no real channel.
 */
const RESOURCES: Readonly<Record<string, { readonly kind: ResourceKind; readonly prefix: string }>> = {
  topics: { kind: 'log', prefix: 'gcp.' },
  subscriptions: { kind: 'queue', prefix: 'gcp.sub.' },
  snapshots: { kind: 'queue', prefix: 'gcp.snapshot.' },
  schemas: { kind: 'log', prefix: 'gcp.schema.' },
};

const RESOURCE_NAME = /^projects\/([^/]+)\/(topics|subscriptions|snapshots|schemas)\/([^/@]+)/;

/** Undefined for a missing or malformed name, which the operation ignores or refuses. */
export function needOn(projects: Projects, right: Right, name = ''): Need | undefined {
  const [, project = '', collection = '', id = ''] = RESOURCE_NAME.exec(name) ?? [];
  const resource = RESOURCES[collection];
  return (
    resource &&
    need(right, resource.kind, resource.prefix + projects.keyIn(project, collection as Collection, id))
  );
}

/** For a method that uses only the resource in one field. */
function on<Field extends string>(
  right: Right,
  field: Field,
  audit: 'effects' | 'none',
): MethodAccess<Record<NoInfer<Field>, string>> {
  return { needs: ({ projects, request }) => [needOn(projects, right, request[field])], audit };
}

interface Redirection {
  readonly projects: Projects;
  readonly wanted: Subscription;
  readonly current?: Subscription;
}

/** A push endpoint and a dead-letter topic receive a subscription's messages, so setting or changing either reads the subscription. */
export function redirection({ projects, wanted, current }: Redirection): ReturnType<Needs<Redirection>> {
  const { name, pushConfig, deadLetterPolicy: policy } = wanted;
  const endpoint = pushConfig?.pushEndpoint ?? '';
  const before = current?.deadLetterPolicy;
  const hasNewEndpoint = endpoint !== '' && endpoint !== current?.pushConfig?.pushEndpoint;
  const hasNewPolicy =
    policy !== undefined &&
    (policy.deadLetterTopic !== before?.deadLetterTopic ||
      policy.maxDeliveryAttempts !== before.maxDeliveryAttempts);
  return [
    (hasNewEndpoint || hasNewPolicy) && needOn(projects, 'read', name),
    hasNewPolicy && needOn(projects, 'write', policy.deadLetterTopic),
  ];
}

const FILTERED_LIST = { needs: nothing('It lists only what the caller may see.'), audit: 'none' } as const;
const SELF_CONTAINED = { needs: nothing('It uses only what the request holds.'), audit: 'none' } as const;

/** Every method of the services, over gRPC and REST. */
export const PUBSUB_ACCESS: {
  readonly [M in keyof Methods]: MethodAccess<MessageShape<Methods[M]['input']>>;
} = {
  createTopic: {
    needs: ({ projects, request: { name, schemaSettings } }) => [
      needOn(projects, 'manage', name),
      needOn(projects, 'any', schemaSettings?.schema),
    ],
    audit: 'effects',
  },
  updateTopic: {
    needs: ({ projects, request: { topic } }) => [
      needOn(projects, 'manage', topic?.name),
      needOn(projects, 'any', topic?.schemaSettings?.schema),
    ],
    audit: 'effects',
  },
  deleteTopic: on('manage', 'topic', 'effects'),
  publish: on('write', 'topic', 'none'),
  getTopic: on('any', 'topic', 'none'),
  listTopicSubscriptions: on('any', 'topic', 'none'),
  listTopicSnapshots: on('any', 'topic', 'none'),
  listTopics: FILTERED_LIST,

  createSubscription: {
    needs: ({ projects, request }) => [
      needOn(projects, 'manage', request.name),
      needOn(projects, 'read', request.topic),
      ...redirection({ projects, wanted: request }),
    ],
    audit: 'effects',
  },
  modifyPushConfig: { ...on('manage', 'subscription', 'effects'), each: { redirection } },
  updateSubscription: {
    needs: ({ projects, request: { subscription } }) => [needOn(projects, 'manage', subscription?.name)],
    each: { redirection },
    audit: 'effects',
  },
  deleteSubscription: on('manage', 'subscription', 'effects'),
  detachSubscription: on('manage', 'subscription', 'effects'),
  getSubscription: on('any', 'subscription', 'none'),
  pull: on('read', 'subscription', 'none'),
  streamingPull: on('read', 'subscription', 'none'),
  acknowledge: on('read', 'subscription', 'none'),
  modifyAckDeadline: on('read', 'subscription', 'none'),
  seek: {
    needs: ({ projects, request: { subscription, target } }) => [
      needOn(projects, 'read', subscription),
      needOn(projects, 'read', target.case === 'snapshot' ? target.value : undefined),
    ],
    audit: 'effects',
  },
  listSubscriptions: FILTERED_LIST,

  createSnapshot: {
    needs: ({ projects, request: { name, subscription } }) => [
      needOn(projects, 'manage', name),
      needOn(projects, 'read', subscription),
    ],
    audit: 'effects',
  },
  updateSnapshot: {
    needs: ({ projects, request: { snapshot } }) => [needOn(projects, 'manage', snapshot?.name)],
    audit: 'effects',
  },
  deleteSnapshot: on('manage', 'snapshot', 'effects'),
  getSnapshot: on('any', 'snapshot', 'none'),
  listSnapshots: FILTERED_LIST,

  createSchema: {
    needs: ({ projects, request: { parent, schemaId } }) => [
      needOn(projects, 'manage', `${parent}/schemas/${schemaId}`),
    ],
    audit: 'effects',
  },
  commitSchema: on('manage', 'name', 'effects'),
  rollbackSchema: on('manage', 'name', 'effects'),
  deleteSchemaRevision: on('manage', 'name', 'effects'),
  deleteSchema: on('manage', 'name', 'effects'),
  getSchema: on('any', 'name', 'none'),
  listSchemaRevisions: on('any', 'name', 'none'),
  validateMessage: {
    needs: ({ projects, request: { schemaSpec } }) => [
      needOn(projects, 'any', schemaSpec.case === 'name' ? schemaSpec.value : undefined),
    ],
    audit: 'none',
  },
  listSchemas: FILTERED_LIST,
  validateSchema: SELF_CONTAINED,
  validateMessageTransform: SELF_CONTAINED,
  testMessageTransforms: SELF_CONTAINED,

  setIamPolicy: on('manage', 'resource', 'effects'),
  getIamPolicy: on('any', 'resource', 'none'),
  testIamPermissions: { needs: nothing("It reports the caller's own rights."), audit: 'none' },
};
