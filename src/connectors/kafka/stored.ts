import type { StoredData } from '../kit/descriptor.js';
import type { KafkaConfig } from './config.js';
import { FORMAT, translator } from './records/translator.js';
import { storedResources } from './resources/collections.js';

export async function loadStored(): Promise<
  StoredData<{ readonly connectors: { readonly kafka: KafkaConfig } }>
> {
  return {
    translators: { [FORMAT]: translator },
    resources: (broker, { connectors }) => storedResources(broker, connectors.kafka),
  };
}
