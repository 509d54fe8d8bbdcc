import { optionalText } from '../../shared/calls/input.ts';
import { onBus } from '../access.ts';
import { busChanges, findBus, namedBusKey, readBusSettings } from '../buses.ts';
import { checked } from '../constraints.ts';
import { EventBusNameShape } from '../../models/gen/events.ts';
import { alreadyExists, invalid } from '../../shared/events-errors.ts';
import { busArn, busChannel } from '../../event-model/events/names.ts';
import { changing } from '../operation.ts';
import { BUS_KIND } from '../../event-model/events/records.ts';
import { readTags } from '../tags.ts';
import { checkNewBusStrictly, checkTagsStrictly } from '../strict-checks.ts';
import { untilSubscribed } from '../../../kit/resources/attach-subscriptions.ts';

/** CreateEventBus: creates the bus with the queue of its pending deliveries. */
export const createEventBus = changing('CreateEventBus', onBus('manage', 'Name'), async (call) => {
  const { services, input } = call;
  const name = checked(input, (the) => the.text('Name', EventBusNameShape));
  if (name.includes('/') || optionalText(input, 'EventSourceName') !== undefined)
    throw invalid(
      'Polymq has no partner event sources, so a bus takes no EventSourceName, and no slash in its name.',
    );
  const key = namedBusKey(call, 'Name');
  if (findBus(services, key) !== undefined) {
    await services.placement.confirmed(key);
    throw alreadyExists(`Event bus ${name} already exists.`);
  }
  checkNewBusStrictly(services, key);
  const tags = checkTagsStrictly(services, busChannel(key), readTags(input));
  const now = services.clock.now();
  const value = { createdAt: now, modifiedAt: now, settings: readBusSettings(input), tags };
  await services.broker.change(busChanges(services, { kind: BUS_KIND, key, version: 0, value }));
  await untilSubscribed(services, { kind: 'eventbridge-bus', id: key, channel: busChannel(key) });
  return { EventBusArn: busArn(services.config, key), ...value.settings };
});
