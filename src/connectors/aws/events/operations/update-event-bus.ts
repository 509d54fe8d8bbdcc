import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { onBus } from '../access.ts';
import { namedBus, readBusSettings, updateBus } from '../buses.ts';
import { busArn } from '../../event-model/events/names.ts';
import { changing } from '../operation.ts';

/** UpdateEventBus: changes the settings that it lists. */
export const updateEventBus = changing('UpdateEventBus', onBus('manage', 'Name'), async (call) => {
  const bus = namedBus(call, 'Name');
  const settings = { ...bus.value.settings, ...readBusSettings(call.input) };
  await updateBus(call.services, bus, { settings });
  return { Name: nameOfKey(bus.key), Arn: busArn(call.services.config, bus.key), ...settings };
});
