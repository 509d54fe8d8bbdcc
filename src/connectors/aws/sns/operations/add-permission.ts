import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, textsOf } from '../../shared/calls/input.ts';
import { topicArn } from '../../shared/names.ts';
import { operation } from '../../shared/calls/operation.ts';
import { memberList, scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { defaultTopicPolicy, withPermission } from '../topics/topic-policy.ts';
import { updateTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** AddPermission: adds a statement to the topic's Policy, which is only stored and returned. */
export const addPermission = operation<TopicContext>({
  name: 'AddPermission',
  access: onTopic('manage', 'effects'),
  input: structure({
    TopicArn: scalar,
    Label: scalar,
    AWSAccountId: memberList(),
    ActionName: memberList(),
  }),
  output: undefined,
  async run(call) {
    const { input, services } = call;
    const label = optionalText(input, 'Label') ?? '';
    const accounts = textsOf(input, 'AWSAccountId');
    const actions = textsOf(input, 'ActionName');
    if (label === '') throw invalidSnsParameter('Label');
    if (actions.length === 0) throw invalidSnsParameter('ActionName');
    if (accounts.length === 0 || accounts.some((account) => !/^\d{12}$/.test(account))) {
      throw invalidSnsParameter('AWSAccountId');
    }
    await updateTopic(
      call,
      () => topicOf(call, input),
      ({ record, name }) => {
        const policy = record.attributes['Policy'] ?? defaultTopicPolicy(services.config, name);
        const arn = topicArn(services.config, name);
        const Policy = withPermission(policy, { label, accounts, actions }, arn);
        return { ...record, attributes: { ...record.attributes, Policy } };
      },
    );
  },
});
