import type { StoredData } from '../kit/descriptor.js';

/** Native messages are stored in the neutral form, so they need no translator. */
export const stored: StoredData = {
  translators: {},
  resources: () => ({ namespaceOf: () => undefined, find: () => undefined, list: () => [] }),
};
