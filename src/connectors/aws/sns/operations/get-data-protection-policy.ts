import { operation } from '../../shared/calls/operation.js';
import { scalars } from '../../wire/shape.js';
import { onTopic } from '../access.js';
import { topicOf } from '../arn.js';
import type { TopicContext } from '../topics/topic-registry.js';

/** GetDataProtectionPolicy: returns the stored policy, or '' if there is none. */
export const getDataProtectionPolicy = operation<TopicContext>({
  name: 'GetDataProtectionPolicy',
  access: onTopic('any', 'none', 'ResourceArn'),
  input: scalars('ResourceArn'),
  output: scalars('DataProtectionPolicy'),
  run(call) {
    const { dataProtectionPolicy } = topicOf(call, call.input, 'ResourceArn').record;
    return { DataProtectionPolicy: dataProtectionPolicy ?? '' };
  },
});
