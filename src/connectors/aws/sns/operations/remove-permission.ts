import { invalidSnsParameter } from '../../shared/errors.js';
import { optionalText } from '../../shared/calls/input.js';
import { operation } from '../../shared/calls/operation.js';
import { scalars } from '../../wire/shape.js';
import { onTopic } from '../access.js';
import { topicOf } from '../arn.js';
import { defaultTopicPolicy, withoutPermission } from '../topics/topic-policy.js';
import { updateTopic } from '../topics/update-topic.js';
import type { TopicContext } from '../topics/topic-registry.js';

/** RemovePermission: removes a statement from the topic's Policy. An unknown label is ignored. */
export const removePermission = operation<TopicContext>({
  name: 'RemovePermission',
  access: onTopic('manage', 'effects'),
  input: scalars('TopicArn', 'Label'),
  output: undefined,
  async run(call) {
    const { input, services } = call;
    const label = optionalText(input, 'Label') ?? '';
    if (label === '') throw invalidSnsParameter('Label');
    await updateTopic(
      call,
      () => topicOf(call, input),
      ({ record, name }) => {
        const policy = record.attributes['Policy'] ?? defaultTopicPolicy(services.config, name);
        const Policy = withoutPermission(policy, label);
        return { ...record, attributes: { ...record.attributes, Policy } };
      },
    );
  },
});
