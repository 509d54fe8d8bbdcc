import type { StoredData } from '../kit/descriptor.js';
import { FORMAT, translator } from './records/translator.js';
import { storedResources } from './resources/collections.js';
import { loadCodecs } from './wire/batch/compression/decompress.js';

export async function loadStored(): Promise<StoredData> {
  await loadCodecs();
  return { translators: { [FORMAT]: translator }, resources: ({ registry }) => storedResources(registry) };
}
