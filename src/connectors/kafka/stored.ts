import type { StoredData } from '../kit/descriptor.js';
import { FORMAT, translator } from './records/translator.js';
import { storedResources } from './resources/collections.js';

export async function loadStored(): Promise<StoredData> {
  return { translators: { [FORMAT]: translator }, resources: ({ registry }) => storedResources(registry) };
}
