import type { StoredData } from '../kit/descriptor.ts';
import { nativeResources } from './resources.ts';

export const stored: StoredData = {
  // Native messages are stored in the neutral form.
  translators: {},
  resources: (broker, _settings, prefixOf) => nativeResources(broker, prefixOf),
};
