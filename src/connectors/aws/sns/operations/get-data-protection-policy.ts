import { operation } from '../../shared/calls/operation.ts';
import { scalars } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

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
