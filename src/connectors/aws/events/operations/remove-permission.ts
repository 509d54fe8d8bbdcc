import { onBus } from '../access.ts';
import { namedBus, updateBus } from '../buses.ts';
import { checked } from '../constraints.ts';
import { notFound } from '../../shared/events-errors.ts';
import { changing } from '../operation.ts';
import { policyWith, statementsOf } from '../policy.ts';

export const removePermission = changing('RemovePermission', onBus('manage'), async (call) => {
  const bus = namedBus(call);
  if (call.input['RemoveAllPermissions'] === true)
    return updateBus(call.services, bus, { policy: undefined });
  const id = checked(call.input, (the) => the.text('StatementId', { min: 1, max: 64 }));
  const statements = statementsOf(bus.value.policy);
  const others = statements.filter((one) => one['Sid'] !== id);
  if (others.length === statements.length) throw notFound('Statement with the provided id does not exist.');
  return updateBus(call.services, bus, { policy: policyWith(others) });
});
