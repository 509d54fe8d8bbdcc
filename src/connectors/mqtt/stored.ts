import type * as v from 'valibot';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import type { StoredData } from '../kit/descriptor.ts';
import type { settings } from './config.ts';
import { TRANSLATORS } from './messages/view.ts';
import { readResources } from './resources/collections.ts';
import { keyOf, PREFIX, QUEUE_KIND } from './topics/names.ts';

export const stored: StoredData<v.InferOutput<typeof settings>> = {
  translators: TRANSLATORS,
  resources: (broker, { connectors }) => readResources(broker, connectors.mqtt.enable),
  placement: (registry) => (_kind, channel) =>
    channel.startsWith(PREFIX) && registry.get(QUEUE_KIND, keyOf(channel)) !== undefined
      ? ON_CONTROLLER
      : undefined,
};
