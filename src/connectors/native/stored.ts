import type { StoredData } from '../kit/descriptor.js';
import { nativeResources } from './resources.js';

export const stored: StoredData = {
  // Native messages are stored in the neutral form.
  translators: {},
  resources: (broker, _settings, prefixOf) => nativeResources(broker, prefixOf),
};
