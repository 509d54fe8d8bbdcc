import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalars } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { readDataProtectionPolicy } from '../topics/data-protection-policy.ts';
import { updateTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** PutDataProtectionPolicy: Polymq enforces none, so only `dev` stores one. An empty policy removes it. */
export const putDataProtectionPolicy = operation<TopicContext>({
  name: 'PutDataProtectionPolicy',
  access: onTopic('manage', 'effects', 'ResourceArn'),
  input: scalars('ResourceArn', 'DataProtectionPolicy'),
  output: undefined,
  async run(call) {
    const { input } = call;
    const find = () => topicOf(call, input, 'ResourceArn');
    const text = optionalText(input, 'DataProtectionPolicy');
    if (text === undefined) throw invalidSnsParameter('DataProtectionPolicy');
    const dataProtectionPolicy = text === '' ? undefined : readDataProtectionPolicy(text, call.services);
    if (find().fifo) {
      throw invalidSnsParameter('DataProtectionPolicy Reason: not supported for FIFO topics');
    }
    await updateTopic(call, find, ({ record }) => ({ ...record, dataProtectionPolicy }));
  },
});
