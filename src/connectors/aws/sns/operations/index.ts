import type { Operation } from '../../shared/calls/operation.js';
import { APPLICATION_OPERATIONS } from '../mobile-push/applications.js';
import { ENDPOINT_OPERATIONS } from '../mobile-push/endpoints.js';
import { SMS_OPERATIONS } from '../sms/operations.js';
import { addPermission } from './add-permission.js';
import { confirmSubscription } from './confirm-subscription.js';
import { createTopic } from './create-topic.js';
import { deleteTopic } from './delete-topic.js';
import { getDataProtectionPolicy } from './get-data-protection-policy.js';
import { getSubscriptionAttributes } from './get-subscription-attributes.js';
import { getTopicAttributes } from './get-topic-attributes.js';
import { listSubscriptions } from './list-subscriptions.js';
import { listSubscriptionsByTopic } from './list-subscriptions-by-topic.js';
import { listTagsForResource } from './list-tags-for-resource.js';
import { listTopics } from './list-topics.js';
import { publish } from './publish.js';
import { publishBatch } from './publish-batch.js';
import { putDataProtectionPolicy } from './put-data-protection-policy.js';
import { removePermission } from './remove-permission.js';
import { setSubscriptionAttributes } from './set-subscription-attributes.js';
import { setTopicAttributes } from './set-topic-attributes.js';
import { subscribe } from './subscribe.js';
import { tagResource } from './tag-resource.js';
import { unsubscribe } from './unsubscribe.js';
import { untagResource } from './untag-resource.js';
import type { SnsContext } from '../context.js';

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
