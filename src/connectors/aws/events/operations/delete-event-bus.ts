import type { Change } from '../../../../core/registry/types.ts';
import { onBus } from '../access.ts';
import { findBus, namedBusKey } from '../buses.ts';
import { invalid } from '../../shared/events-errors.ts';
import { busChannel, isDefaultBus } from '../../event-model/events/names.ts';
import { changing } from '../operation.ts';
import { BUS_KIND, RULE_KIND } from '../../event-model/events/records.ts';
import { rulesOf } from '../rules.ts';
import { deliveryQueueRemoval } from '../../targets/delivery-queue.ts';
import { checkBusDeletionStrictly } from '../strict-checks.ts';

/** DeleteEventBus: deletes the bus with its rules and its pending deliveries. Its archives stay. A missing bus is no error. */
export const deleteEventBus = changing('DeleteEventBus', onBus('manage', 'Name'), async (call) => {
  const { services } = call;
  const key = namedBusKey(call, 'Name');
  if (isDefaultBus(key)) throw invalid('Cannot delete event bus default.');
  const bus = findBus(services, key);
  if (bus === undefined) return;
  checkBusDeletionStrictly(call, key);
  await services.broker.change([
    { do: 'remove', kind: BUS_KIND, key, expected: bus.version },
    ...Array.from(rulesOf(services, key).from(''), (rule): Change => ({
      do: 'remove',
      kind: RULE_KIND,
      key: rule.key,
    })),
    ...deliveryQueueRemoval(services.broker, busChannel(key)),
  ]);
});
