import { SNS_ERRORS } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';
import type { TopicRegistry } from '../topics/topic-registry.ts';

const TOPIC_POLICIES_MAX = 200;
const ACCOUNT_POLICIES_MAX = 10_000;

/** Throws FilterPolicyLimitExceeded if the topic cannot have another filter policy. */
export function checkFilterCount(
  topics: Pick<TopicRegistry, 'topicFilterCount' | 'filterCount'>,
  topic: string,
): void {
  const count = topics.topicFilterCount(topic);
  if (count >= TOPIC_POLICIES_MAX || topics.filterCount >= ACCOUNT_POLICIES_MAX) {
    throw new AwsError(
      SNS_ERRORS.filterPolicyLimitExceeded,
      `At most ${TOPIC_POLICIES_MAX} filter policies are allowed per topic and ${ACCOUNT_POLICIES_MAX} across all topics.`,
    );
  }
}
