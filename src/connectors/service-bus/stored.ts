import type { StoredData } from '../kit/descriptor.ts';
import { TRANSLATORS } from './messages/translator.ts';
import { storedResources } from './resources/collections.ts';

export async function loadStored(): Promise<StoredData> {
  return { translators: TRANSLATORS, resources: storedResources };
}
