import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalars } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { defaultTopicPolicy, withoutPermission } from '../topics/topic-policy.ts';
import { updateTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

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
