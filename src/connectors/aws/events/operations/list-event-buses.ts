import { FILTERED_LIST } from '../../shared/access/requirements.ts';
import { isOwnKey, keyOf } from '../../shared/namespaces.ts';
import { findBus, shownBus, type Bus } from '../buses.ts';
import { busChannel, DEFAULT_BUS, isDefaultBus } from '../../event-model/events/names.ts';
import { namePrefixOf, requestedPage, sees } from '../operation.ts';
import { BUS_KIND, type BusRecord } from '../../event-model/events/records.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

/** ListEventBuses: the default bus comes first, whether or not anything is stored for it. */
export const listEventBuses: ServiceOperation = {
  name: 'ListEventBuses',
  access: FILTERED_LIST,
  run(call) {
    const { broker, config } = call.services;
    const prefix = keyOf(config, namePrefixOf(call));
    const defaultBus = findBus(call.services, keyOf(config, DEFAULT_BUS)) as Bus;
    const { items, nextToken } = requestedPage<Bus>(call, {
      *from(key) {
        yield defaultBus;
        for (const bus of broker.registry.scan<BusRecord>(BUS_KIND, key, prefix))
          if (!isDefaultBus(bus.key)) yield bus;
      },
      // This character sorts before those of all keys.
      keyOf: ({ key }) => (isDefaultBus(key) ? '!' : key),
      includes: ({ key }) => key.startsWith(prefix) && isOwnKey(config, key) && sees(call, busChannel(key)),
    });
    return { EventBuses: items.map((bus) => shownBus(config, bus)), NextToken: nextToken };
  },
};
