import { invalidSnsParameter } from '../../shared/errors.js';
import { optionalText } from '../../shared/calls/input.js';
import { operation } from '../../shared/calls/operation.js';
import { scalars } from '../../wire/shape.js';
import { onTopic } from '../access.js';
import { topicOf } from '../arn.js';
import { readDataProtectionPolicy } from '../topics/data-protection-policy.js';
import { updateTopic } from '../topics/update-topic.js';
import type { TopicContext } from '../topics/topic-registry.js';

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
