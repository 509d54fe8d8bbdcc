import type { Operation } from '../../shared/calls/operation.ts';
import { APPLICATION_OPERATIONS } from '../mobile-push/applications.ts';
import { ENDPOINT_OPERATIONS } from '../mobile-push/endpoints.ts';
import { SMS_OPERATIONS } from '../sms/operations.ts';
import { addPermission } from './add-permission.ts';
import { confirmSubscription } from './confirm-subscription.ts';
import { createTopic } from './create-topic.ts';
import { deleteTopic } from './delete-topic.ts';
import { getDataProtectionPolicy } from './get-data-protection-policy.ts';
import { getSubscriptionAttributes } from './get-subscription-attributes.ts';
import { getTopicAttributes } from './get-topic-attributes.ts';
import { listSubscriptions } from './list-subscriptions.ts';
import { listSubscriptionsByTopic } from './list-subscriptions-by-topic.ts';
import { listTagsForResource } from './list-tags-for-resource.ts';
import { listTopics } from './list-topics.ts';
import { publish } from './publish.ts';
import { publishBatch } from './publish-batch.ts';
import { putDataProtectionPolicy } from './put-data-protection-policy.ts';
import { removePermission } from './remove-permission.ts';
import { setSubscriptionAttributes } from './set-subscription-attributes.ts';
import { setTopicAttributes } from './set-topic-attributes.ts';
import { subscribe } from './subscribe.ts';
import { tagResource } from './tag-resource.ts';
import { unsubscribe } from './unsubscribe.ts';
import { untagResource } from './untag-resource.ts';
import type { SnsContext } from '../context.ts';

/** Every operation of SNS, by name. */
export const SNS_OPERATIONS: ReadonlyMap<string, Operation<SnsContext>> = new Map(
  [
    addPermission,
    confirmSubscription,
    createTopic,
    deleteTopic,
    getDataProtectionPolicy,
    getSubscriptionAttributes,
    getTopicAttributes,
    listSubscriptions,
    listSubscriptionsByTopic,
    listTagsForResource,
    listTopics,
    publish,
    publishBatch,
    putDataProtectionPolicy,
    removePermission,
    setSubscriptionAttributes,
    setTopicAttributes,
    subscribe,
    tagResource,
    unsubscribe,
    untagResource,
    ...APPLICATION_OPERATIONS,
    ...ENDPOINT_OPERATIONS,
    ...SMS_OPERATIONS,
  ].map((operation) => [operation.name, operation]),
);
