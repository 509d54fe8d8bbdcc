import { optionalStructure, optionalText } from '../../shared/calls/input.js';
import { onBus } from '../access.js';
import { namedBus, updateBus } from '../buses.js';
import { checked } from '../constraints.js';
import { PrincipalShape, StatementIdShape } from '../../models/gen/events.js';
import { busArn } from '../../event-model/events/names.js';
import { changing } from '../operation.js';
import { checkedPolicy, policyWith, statementsOf } from '../policy.js';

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
