import { optionalStructure, optionalText } from '../../shared/calls/input.ts';
import { onBus } from '../access.ts';
import { namedBus, updateBus } from '../buses.ts';
import { checked } from '../constraints.ts';
import { PrincipalShape, StatementIdShape } from '../../models/gen/events.ts';
import { busArn } from '../../event-model/events/names.ts';
import { changing } from '../operation.ts';
import { checkedPolicy, policyWith, statementsOf } from '../policy.ts';

/** PutPermission: replaces the policy, or adds or replaces one of its statements. */
export const putPermission = changing('PutPermission', onBus('manage'), async (call) => {
  const { services, input } = call;
  const bus = namedBus(call);
  const policy = optionalText(input, 'Policy');
  if (policy !== undefined) return updateBus(services, bus, { policy: checkedPolicy(policy) });
  const statement = checked(input, (the) => {
    const principal = the.text('Principal', PrincipalShape);
    const given = optionalStructure(input, 'Condition');
    const condition = (name: string): string =>
      the.within(given ?? {}, 'condition').text(name, { max: 1024 });
    return {
      Sid: the.text('StatementId', StatementIdShape),
      Effect: 'Allow',
      Principal: principal === '*' ? principal : { AWS: `arn:aws:iam::${principal}:root` },
      Action: the.text('Action', { min: 1, max: 64, pattern: 'events:[a-zA-Z]+' }),
      Resource: busArn(services.config, bus.key),
      Condition: given && { [condition('Type')]: { [condition('Key')]: condition('Value') } },
    };
  });
  const others = statementsOf(bus.value.policy).filter((one) => one['Sid'] !== statement.Sid);
  return updateBus(services, bus, { policy: policyWith([...others, statement]) });
});
